import { describe, expect, it } from "vitest";
import { compareConfigurations } from "./changes.ts";
import { parseClusterFile, redactConfiguration } from "./cluster-file.ts";
import { memberRolesIn, withMemberRoles } from "./member-roles.ts";

const local = '[cluster]\nname = "a"\n[cloud]\nprovider = "local"\n';
const hosts = '[cluster]\nname = "a"\nsize = 1\n[cloud]\nprovider = "hosts"\n[[hosts]]\naddress = "192.0.2.1"\n';
const parse = (text: string) => parseClusterFile(text, { env: {}, readSecret: () => undefined });

/** Also what 0.5.0 stored of a file without `[members]`. */
function written(text: string): unknown {
  const parsed = parse(text);
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  return redactConfiguration(parsed.ok);
}
const made = (text: string) => withMemberRoles(written(text), undefined);
const applied = (cluster: unknown, text: string) => withMemberRoles(written(text), cluster);
const changes = (cluster: unknown, text: string) =>
  compareConfigurations(cluster, applied(cluster, text)).map(
    ({ key, wanted, change }) => `${key} ${String(wanted)} ${typeof change === "string" ? change : JSON.stringify(change)}`,
  );

describe("the members of a new cluster", () => {
  it.each([
    [local, true, true],
    [hosts, true, true],
    [`${hosts}[members]\nentrances = false`, true, false],
    [`${hosts}[members]\nagents = false`, false, false],
    [`${local}[local]\nmember_agents = true`, true, true],
    [`${local}[local]\nmember_agents = false`, false, false],
  ])("run workloads and are entrances unless the file says otherwise: %#", (text, agents, entrances) => {
    expect(memberRolesIn(made(text))).toEqual({ agents, entrances });
    expect(JSON.stringify(applied(made(text), text))).toBe(JSON.stringify(made(text)));
  });

  it("are not told two things at once", () => {
    expect(parse(`${local}[local]\nmember_agents = true\n[members]\nagents = false`)).toMatchObject({
      errors: [{ line: 6, message: "member_agents contradicts [members] agents" }],
    });
  });
});

describe("the members of a running cluster", () => {
  it.each([local, hosts, `${local}[local]\nmember_agents = true`])("stay as an earlier release made them: %#", (text) => {
    expect(JSON.stringify(applied(written(text), text))).toBe(JSON.stringify(written(text)));
    expect(memberRolesIn(written(text)).entrances).toBe(false);
  });

  it("keep what they have when a key is taken out of the file, except the older one", () => {
    expect(changes(made(`${local}[members]\nagents = false`), local)).toEqual([]);
    const older = written(`${local}[local]\nmember_agents = true`);
    expect(memberRolesIn(applied(older, local)).agents).toBe(false);
  });

  it("follow a key that is written, on machines only with a new machine", () => {
    expect(changes(written(local), `${local}[members]\nagents = true`)).toEqual(["members.agents true now"]);
    expect(changes(written(hosts), `${hosts}[members]\nagents = true`)).toEqual(["members.agents true machines"]);
    expect(changes(made(hosts), `${hosts}[members]\nagents = false`)).toEqual(["members.agents false now"]);
    expect(changes(made(local), `${local}[local]\nmember_agents = false`)).toEqual(["members.agents false now"]);
  });
});
