import { chownSync, mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { afterAll, describe, expect, it } from "vitest";
import { assignmentOf } from "../runtime/testing/task.ts";
import { Risks } from "./risks.ts";

const machine = mkdtempSync(join(tmpdir(), "aether-member-"));
const memberFolder = join(machine, "aether");
mkdirSync(memberFolder);
symlinkSync(memberFolder, join(machine, "link"));
if (process.getuid?.() === 0) chownSync(memberFolder, 54_321, 54_321);
const member = String(statSync(memberFolder).uid);
afterAll(() => rmSync(machine, { recursive: true }));

const findRefusal = (template: Partial<Template>, changes = {}) =>
  new Risks({ node: "n1", memberFolder, labels: () => ({}), ...changes }).findRefusal(assignmentOf(template), async () => null);
const mounting = (source: string): Partial<Template> => ({ kind: "container", mounts: [{ source, path: "/m", readOnly: true }] });

describe("a member's node", () => {
  const asRoot = process.getuid?.() === 0 ? ["root", "0", "root:54322"] : [];
  const mounts = ["/", "/proc", machine, join(memberFolder, "keys"), join(machine, "link")];

  const privileged = [
    { capabilities: ["SYS_ADMIN"] },
    { devices: [{ source: "/dev/sda", path: "/dev/sda", readOnly: true }] },
  ].map((container) => ({ kind: "container", container }) as const);

  it.each([...[member, ...asRoot].map((user) => ({ user })), ...mounts.map(mounting), ...privileged])(
    "refuses what could read the cluster secret, unless an operator allows it: %#",
    async (template) => {
      expect(await findRefusal(template)).toMatch(
        /cluster secret; to accept that: aether node label n1 allow-member-access=yes$/,
      );
      expect(await findRefusal(template, { labels: () => ({ "allow-member-access": "yes" }) })).toBeNull();
      expect(await findRefusal(template, { memberFolder: undefined })).toBeNull();
    },
  );

  it("with signers refuses every named user, mount and location, and still takes what stays in its own folders", async () => {
    const signed = { things: () => ({ "signers/current": { signers: [], threshold: 1 } }) };
    const volume = { name: "data", path: "/data", sizeBytes: 1, driver: "folder" } as const;
    const located = [{ ...volume, location: "/mnt/a" }, { ...volume, driver: "nfs", location: "nas:/a" } as const];
    for (const template of [{ user: "54322:disk" }, mounting("/etc/cron.d"), ...located.map((one) => ({ volumes: [one] }))]) {
      expect(await findRefusal(template)).toBeNull();
      expect(await findRefusal(template, signed)).toMatch(/^with signers, any .* allow-member-access=yes$/);
      expect(await findRefusal(template, { ...signed, labels: () => ({ "allow-member-access": "yes" }) })).toBeNull();
      expect(await findRefusal(template, { ...signed, memberFolder: undefined })).toBeNull();
    }
    for (const template of [
      { volumes: [volume] },
      { kind: "container", user: "0", volumes: [{ ...volume, owner: "0" }] } as const,
    ])
      expect(await findRefusal(template, signed)).toBeNull();
  });

  it("takes other users and folders, and a container whose user has the member's number", async () => {
    const volumes = [{ name: "data", path: "/data", sizeBytes: 1, driver: "folder", owner: member } as const];
    const templates = [
      {},
      { user: "54322" },
      mounting(`${memberFolder}-data`),
      { kind: "container", user: "0", volumes } as const,
    ];
    expect(await Promise.all(templates.map((template) => findRefusal(template)))).toEqual([null, null, null, null]);
  });
});
