/** Releases by those who have access to one application only: a colleague, an assistant and a pipeline. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { startCiSystem } from "@aether/node/internal/identity/login/testing/ci-system";
import { Assistant } from "../../../sources/mcp/testing/assistant.ts";
import { formatBlueprint } from "./blueprint.ts";
import { Fault } from "./fault.ts";
import { rebuildCluster } from "./loss-procedures.ts";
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
      await assistant.start(site.terminal.describeProcess("mcp", environment));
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

export function deployByPipeline(scene: Scene): Promise<void> {
  return withTrustRule(scene, async (logIn) => {
    const environment = await logIn();
    await scene.aether(`deploy ${writeBlueprint(scene, scene.after)} --wait`, { environment });
    await expectOnlyOwnApplication(scene, environment);
  });
}

/** A pipeline that the lost cluster has trusted logs in to the new one. */
export function rebuildWithPipeline(scene: Scene): Promise<void> {
  return withTrustRule(scene, async (logIn) => {
    await rebuildCluster(scene);
    await logIn();
  });
}

/** An admin sets the rule and leaves, and the operator takes it over. `logIn` resolves with the environment of a job. */
async function withTrustRule(scene: Scene, use: (logIn: () => Promise<Environment>) => Promise<void>): Promise<void> {
  const { aether, site, name } = scene;
  const system = await startCiSystem();
  try {
    const admin = await addPerson(scene, []);
    const claims = "--claim repository_id=74 --claim ref=refs/heads/main";
    await aether(`operator trust set ci --issuer ${system.issuer} ${claims} --app ${name}`, { environment: admin.environment });
    await aether(`operator revoke ${admin.name}`);
    await aether("operator trust resume ci --yes");
    await use(async () => {
      const { command } = await site.terminal.readJson<{ command: string }>("operator trust list");
      const environment = { ...system.jobEnvironment(), ...newComputer(scene, "job") };
      await aether(command.replace("aether ", "").replace("NAME", "ci"), { environment });
      return environment;
    });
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
  const author = await addPerson(scene, [rights, `--app ${scene.name}`]);
  await expectOnlyOwnApplication(scene, author.environment);
  await scene.aether(`proposal approve ${await propose(author.environment)} --yes`);
  await scene.aether(`operator revoke ${author.name}`);
}

/** Each step has a new person, because a rebuilt cluster has none of the earlier ones. */
async function addPerson(scene: Scene, flags: readonly string[]): Promise<{ name: string; environment: Environment }> {
  const name = `person${scene.model.period}`;
  const environment = newComputer(scene, "person");
  await scene.aether([`operator add ${name} --file ${name}.pem`, ...flags].join(" "));
  await scene.aether(`context import ${name}.pem`, { environment });
  return { name, environment };
}

const newComputer = ({ site, model }: Scene, user: string): Environment => ({
  AETHER_HOME: `${site.terminal.folder}/home-${user}${model.period}`,
});

async function expectOnlyOwnApplication({ site, name }: Scene, environment: Environment): Promise<void> {
  const { services } = await site.terminal.readJson<{ services: { application: string }[] }>("app list", environment);
  const listed = [...new Set(services.map(({ application }) => application))].join();
  if (listed !== name) throw new Fault("access to one application does not list exactly that one", `${listed}, not ${name}`);
}
