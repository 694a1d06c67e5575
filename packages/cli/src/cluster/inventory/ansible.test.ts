import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { NodeAnswer } from "../../base/context/api.ts";
import { ansibleInventory } from "./ansible.ts";

const standing = { duty: "on-duty", contact: "reachable", left: false };
const agent = (name: string, more: object) => ({
  ...standing,
  name,
  member: 0,
  roles: ["agent"],
  address: "192.0.2.7",
  agent: { joined: true, revoked: false, class: "default", pool: "default", labels: {}, version: "0.5.0", ...more },
});
const nodes = [
  { ...standing, name: "n1", member: 1, roles: ["member"], address: "[2001:db8::1]:7400" },
  { ...standing, name: "n2", member: 2, roles: ["member"], address: null },
  agent("box1", {
    class: "GPU.big",
    labels: { "example.org/rack": "r-7", note: "{{ 6 * 7 }}" },
    version: "{% if 1 %}x{% endif %}",
  }),
  agent("box2", { pool: "batch" }),
  agent("stolen", { revoked: true }),
] as unknown as NodeAnswer[];
const inventory = ansibleInventory(nodes, [{ id: "rack7", row: { selector: { "example.org/rack": "r-7" } } }]);

it("groups the nodes that have a box by role, pool, class and label", () => {
  expect(Object.keys(inventory["_meta"].hostvars)).toEqual(["n1", "box1", "box2"]);
  expect(inventory).toMatchObject({
    role_member: { hosts: ["n1"] },
    role_agent: { hosts: ["box1", "box2"] },
    pool_rack7: { hosts: ["box1"] },
    pool_batch: { hosts: ["box2"] },
    class_GPU_big: { hosts: ["box1"] },
    label_example_org_rack_r_7: { hosts: ["box1"] },
    _meta: { hostvars: { n1: { ansible_host: "2001:db8::1" } } },
  });
});

it.skipIf(spawnSync("sh", ["-c", "command -v ansible"]).status !== 0)(
  "Ansible reads it, and takes no text for a template",
  () => {
    const folder = mkdtempSync(join(tmpdir(), "aether-ansible-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, "list.json"), JSON.stringify(inventory));
    writeFileSync(join(folder, "hosts"), '#!/bin/sh\nexec cat "$HOME/list.json"\n', { mode: 0o755 });
    const run = (program: string, ...words: readonly string[]) => {
      const env = { PATH: process.env["PATH"], HOME: folder, LC_ALL: "C.UTF-8", ANSIBLE_INVENTORY_UNPARSED_FAILED: "1" };
      const { stdout, stderr } = spawnSync(program, ["-i", "hosts", ...words], { cwd: folder, env, encoding: "utf8" });
      expect(stderr).toBe("");
      return stdout;
    };
    expect(JSON.parse(run("ansible-inventory", "--list"))).toMatchObject({ pool_rack7: { hosts: ["box1"] } });
    // `debug` runs in Ansible's own process, and connects to no host.
    const shown = run(
      "ansible",
      "class_GPU_big",
      "-c",
      "local",
      "-m",
      "debug",
      "-a",
      'msg="{{ aether_labels.note }} {{ aether_version }}"',
    );
    expect(shown).toContain('"{{ 6 * 7 }} {% if 1 %}x{% endif %}"');
  },
  60_000,
);
