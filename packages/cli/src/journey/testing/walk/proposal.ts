/** A release that a colleague proposes, and the operator approves. */
import type { Scene } from "./move.ts";
import { writeBlueprint } from "./procedures.ts";

export async function deployByProposal(scene: Scene): Promise<void> {
  const { aether, site, model, after } = scene;
  // Each step has a new colleague, because a rebuilt cluster or a new computer has none of the earlier ones.
  const colleague = `colleague${model.period}`;
  const { current } = await site.terminal.readJson<{ current: string }>("context list");
  await aether(`operator add ${colleague} --propose --app ${scene.name} --file ${colleague}.pem`);
  await aether(`context import ${colleague}.pem --name ${colleague} --replace`);
  await aether(`context use ${current}`);
  const keep = { field: "id", variable: `proposal${model.period}` };
  await aether(`proposal create ${writeBlueprint(scene, after)} --reason release --context ${colleague}`, { keep });
  await aether(`proposal approve $${keep.variable} --yes`);
  await aether(`operator revoke ${colleague}`);
  await aether(`context remove ${colleague} --yes`);
}
