/** Releases by those who have access to one application only: a colleague, an assistant and a pipeline. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { startCiSystem } from "@aether/node/internal/identity/login/testing/ci-system";
import { StdioClientTransport } from "@modelcontextprotocol/sdk/client/stdio.js";
import { Assistant } from "../../../sources/mcp/testing/assistant.ts";
import { formatBlueprint } from "./blueprint.ts";
import { Fault } from "./fault.ts";
import type { Scene } from "./move.ts";
import { writeBlueprint } from "./procedures.ts";
import type { Environment } from "./terminal.ts";

export function deployByProposal(scene: Scene): Promise<void> {
  return approveProposalOf(scene, "--propose", async (environment) => {
    const keep = { field: "id", variable: `proposal${scene.model.period}` };
    await scene.aether(`proposal create ${writeBlueprint(scene, scene.after)} --reason release`, { keep, environment });
    return `$${keep.variable}`;
  });
}

export function deployByAssistant(scene: Scene): Promise<void> {
  const { site, after } = scene;
  return approveProposalOf(scene, "--propose --program", async (environment) => {
    site.terminal.record(`# a client of aether mcp proposes ${writeBlueprint(scene, after)}`);
    const assistant = new Assistant();
    try {
      await assistant.client.connect(new StdioClientTransport(site.terminal.describeProcess("mcp", environment)));
      const answer = await assistant.read("propose", { text: formatBlueprint(after, site), reason: "release" });
      const id = /proposal approve (\w+)/.exec(answer)?.[1];
      if (id === undefined) throw new Error(answer);
      return id;
    } catch (error) {
      throw new Fault("the assistant cannot propose", errorText(error));
    } finally {
      await assistant.client.close();
    }
  });
}

export async function deployByPipeline(scene: Scene): Promise<void> {
  const { aether, site, name, after } = scene;
  const system = await startCiSystem();
  try {
    const keep = { field: "command", variable: "login" };
    const claims = "--claim repository_id=74 --claim ref=refs/heads/main";
    await aether(`operator trust set ci --issuer ${system.issuer} ${claims} --app ${name}`, { keep });
    const environment = { ...system.jobEnvironment(), ...newComputer(scene) };
    await aether(site.terminal.variables.get(keep.variable)!.replace(/^aether /, ""), { environment });
    await aether(`deploy ${writeBlueprint(scene, after)} --wait`, { environment });
    await expectOnlyOwnApplication(scene, environment);
    await aether("operator trust remove ci --yes");
  } finally {
    system.close();
  }
}

/** `propose` resolves with the proposal's id. */
async function approveProposalOf(
  scene: Scene,
  rights: string,
  propose: (environment: Environment) => Promise<string>,
): Promise<void> {
  const { aether, name, model } = scene;
  // Each step has a new author, because a rebuilt cluster has none of the earlier ones.
  const author = `author${model.period}`;
  const environment = newComputer(scene);
  await aether(`operator add ${author} ${rights} --app ${name} --file ${author}.pem`);
  await aether(`context import ${author}.pem`, { environment });
  await expectOnlyOwnApplication(scene, environment);
  await aether(`proposal approve ${await propose(environment)} --yes`);
  await aether(`operator revoke ${author}`);
}

const newComputer = ({ site, model }: Scene): Environment => ({ AETHER_HOME: `${site.terminal.folder}/home${model.period}` });

async function expectOnlyOwnApplication({ site, name }: Scene, environment: Environment): Promise<void> {
  const { services } = await site.terminal.readJson<{ services: { application: string }[] }>("app list", environment);
  const listed = [...new Set(services.map(({ application }) => application))].join();
  if (listed !== name) throw new Fault("access to one application does not list exactly that one", `${listed}, not ${name}`);
}
