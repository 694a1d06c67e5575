import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { renderKeyTable } from "../../config/toml/reference.ts";
import { makeKey, type TestKey } from "../../identity/signature/testing/keys.ts";
import { OperationBench } from "../../maintenance/operation/testing/operation-bench.ts";
import { specOf } from "../../maintenance/rollout/decide.ts";
import { image, RolloutBench } from "../../maintenance/rollout/testing/rollout-bench.ts";
import { operations } from "../../maintenance/operation/state.ts";
import { flattenKeys } from "../../metal/fleet-file/reference.ts";
import { fileKeyOf } from "../../metal/objects/keys.ts";
import { VolumeBound } from "../../storage/volume/events.ts";
import { volumes } from "../../storage/volume/state.ts";
import type { World } from "../../kernel/world.ts";
import { MigrationBench } from "../../migration/vm/testing/migration-bench.ts";
import { localVolume } from "../../migration/vm/testing/machine.ts";
import { NodeFactsReported } from "../facts/events.ts";
import { AgentReported } from "../../cluster/agent/events.ts";
import { findAdoptedDeviations, findDeviations, profileDeviation } from "./deviations.ts";
import { profileFile, profileNamespace, readProfile, type EdgeProfile } from "./file.ts";
import { needsOf, planAdoption } from "./plan.ts";
import { siteProfile } from "./profile.ts";
import { profileId, profileOf, siteProfiles } from "./state.ts";
import { adopted, profileText } from "./testing/profiles.ts";

const root = join(import.meta.dirname, "../../../../..");
const ada = makeKey("ada");
const bob = makeKey("bob");
const eve = makeKey("eve");
const read = (body: string) => readProfile("p.toml", profileText(body)) as EdgeProfile;

class Site extends OperationBench {
  constructor(threshold = 1) {
    super(["a", "b"], [], 1);
    this.trust([ada, bob], threshold);
  }

  trust(keys: readonly TestKey[], threshold = 1): void {
    this.must({ type: "SetSigners", id: "current", policy: { signers: keys.map(({ signer }) => signer), threshold } });
  }

  /** "adopted", or the refusal. */
  adopt(
    text: string,
    signatures = [ada.sign(profileNamespace, text)],
    { lacks = [] as string[], digest = "", by = "ops" } = {},
  ): string {
    const planned = planAdoption(this.world, { text, signatures }, lacks, this.now);
    if (lacks.length > 0 && "rejected" in planned) return planned.message;
    const quoted = digest || ("rejected" in planned ? "0".repeat(16) : planned.plan.digest);
    const done = this.try(
      { type: "AdoptSiteProfile", id: profileId, text, signatures, digest: quoted },
      { name: by, role: "operator" },
    );
    if ("rejected" in done) return done.message;
    return done.events.length > 0 ? "adopted" : "unchanged";
  }

  /** The agent's own report, with these changes. */
  reports(node: string, state: object): void {
    this.apply([AgentReported.of(node, { stamp: this.stamp(node), state: { ...this.agent(node).report!.state, ...state } })]);
  }

  hasBond(node: string, mode: string, ports: readonly boolean[]): void {
    this.reports(node, { hasFacts: true });
    const bond = { name: "bond0", mode, up: true, mtu: 1500, primary: null, active: null, lacp: null };
    const bonds = [{ ...bond, ports: ports.map((up, at) => ({ name: `eth${at}`, up })) }];
    const facts = { bonds, drbd: [], tools: [] };
    this.apply([NodeFactsReported.of(node, { stamp: this.stamp(node), contact: this.agent(node).contactIndex, facts })]);
  }

  deviations = (body: string) => findDeviations(this.world, read(body)).map(({ key, text }) => `${key}: ${text}`);
}

describe("a site adopts a profile", () => {
  const text = profileText("[boot]\nattempts = 2", 5);

  it("only with enough signatures of its signers, over this text, in this namespace", () => {
    const site = new Site(2);
    const sign = (key: TestKey, signed = text) => key.sign(profileNamespace, signed);
    expect(site.adopt(text, [sign(ada), sign(ada)])).toMatch(/has 1 of the 2 valid/);
    expect(site.adopt(text, [sign(ada), sign(eve)])).toMatch(/not among the signers/);
    expect(site.adopt(text, [sign(ada), sign(bob, `${text} `)])).toMatch(/bob signed something else/);
    expect(site.adopt(text, [sign(ada), bob.sign("aether-release", text)])).toMatch(/another namespace/);
    expect(site.adopt(text, [sign(ada), sign(bob)])).toBe("adopted");
    site.must({ type: "RemoveSigners", id: "current" });
    expect(site.adopt(profileText("", 6))).toMatch(/has no signers/);
  });

  it("whatever line ends it was signed or sent with", () => {
    const windows = `\uFEFF${text.replaceAll("\n", "\r\n")}`;
    expect(new Site().adopt(text, [ada.sign(profileNamespace, windows)])).toBe("adopted");
    expect(new Site().adopt(windows, [ada.sign(profileNamespace, text)])).toBe("adopted");
  });

  it("never of the same or an older version, also under another name, and no restore takes it back", () => {
    const site = new Site();
    expect([site.adopt(text), site.adopt(text)]).toEqual(["adopted", "unchanged"]);
    const row = site.world.get(siteProfiles, profileId)!.row;
    for (const replayed of [profileText("", 5), profileText("", 4), profileText("", 4).replace("boxes", "other")])
      expect(site.adopt(replayed)).toMatch(/takes only a higher one/);
    expect([site.adopt(profileText("", 6)), site.adopt(text)]).toEqual(["adopted", expect.stringMatching(/higher one/)]);
    const { restore } = siteProfile.backup!;
    const now = site.world.get(siteProfiles, profileId)!.row;
    expect([restore(profileId, now, row), restore(profileId, now, undefined)]).toEqual([expect.any(String), expect.any(String)]);
    expect(restore(profileId, undefined, row)).toMatchObject([{ adoption: row, isRestored: true }]);
  });

  it("of another name only from an admin, since one for another kind of site may have no gates", () => {
    const site = new Site();
    const lab = profileText("", 9).replace("boxes", "lab");
    site.must({ type: "AddOperator", id: "oncall", role: "operator" });
    const byOncall = (signed: string) => site.adopt(signed, undefined, { by: "oncall" });
    expect([text, profileText('operations.rollout = "two-people"', 7)].map(byOncall)).toEqual(["adopted", "adopted"]);
    expect(byOncall(lab)).toBe("only an admin may replace profile boxes with lab, and oncall is not an admin");
    expect(profileOf(site.world)?.operations.rollout).toBe("two-people");
    expect(site.adopt(lab)).toBe("adopted");
  });

  it("only by the plan that was shown, which lists the difference", () => {
    const site = new Site();
    const next = profileText('[boot]\nconfirm_within = "5m"', 9);
    const planOf = () => planAdoption(site.world, { text: next, signatures: [ada.sign(profileNamespace, next)] }, [], 0);
    const { digest } = (planOf() as { plan: { digest: string } }).plan;
    site.adopt(text);
    expect(site.adopt(next, undefined, { digest })).toMatch(/the plan has changed/);
    expect(planOf()).toMatchObject({
      plan: {
        changes: [
          { key: "version", from: "5", to: "9" },
          { key: "boot.confirm_within", from: null, to: '"5m"' },
          { key: "boot.attempts", from: "2", to: null },
        ],
      },
    });
  });

  it("unless it is for other sites, or a node lacks a capability or does not tell", () => {
    const site = new Site();
    const bonded = profileText('network.bonds = [{ name = "bond0" }]');
    expect(site.adopt(profileText('sites = ["h*", "!home"]'))).toMatch(/not for home/);
    expect(needsOf(read('topology.runtimes = ["qemu"]\nstorage.drivers = ["lvm", "nfs"]'))).toEqual(["qemu", "driver:lvm"]);
    expect(site.adopt(text, undefined, { lacks: ["a lacks qemu"] })).toMatch(/lacks what profile boxes needs: a lacks qemu/);
    site.hasBond("a", "active-backup", [true]);
    expect(site.adopt(bonded)).toMatch(/the bonds of b are unknown/);
    site.reports("b", { hasFacts: false });
    expect(site.adopt(bonded)).toMatch(/b has no bond0/);
    site.hasBond("b", "active-backup", [true]);
    expect(site.adopt(bonded)).toBe("adopted");
  });

  it("and keeps it, as a deviation, when its signer is withdrawn, until it is signed again", () => {
    const site = new Site();
    site.adopt(text);
    site.trust([bob]);
    const row = () => site.world.get(siteProfiles, profileId)!.row;
    expect(profileDeviation.check(row(), profileId, site.world, 0)).toMatchObject({
      summary: expect.stringMatching(/signatures$/),
    });
    expect(site.adopt(text, [bob.sign(profileNamespace, text)])).toBe("adopted");
    expect(findAdoptedDeviations(site.world, row(), 0)).toEqual([]);
  });
});

describe("each key does something", () => {
  it("topology, bonds and versions are compared with the site", () => {
    const site = new Site();
    site.reports("a", { version: "0.6.0" });
    site.reports("b", { version: "0.7.1" });
    site.hasBond("a", "balance-rr", [true, false]);
    site.hasBond("b", "active-backup", [true, true]);
    const bonds = (keys: string) => `network.bonds = [{ name = "bond0", ${keys} }]`;
    const cases = [
      ["topology.min_nodes = 3", "topology.min_nodes = 2", "has 2 of 3 nodes"],
      ["topology.max_nodes = 1", "topology.max_nodes = 2", "more than 1"],
      ["topology.min_members = 3", "topology.min_members = 1", "1 of 3 voting"],
      [bonds('modes = ["balance-rr"]'), bonds('modes = ["balance-rr", "active-backup"]'), "bond0 of b is active-backup"],
      [bonds("min_ports = 2"), bonds("min_ports = 1"), "bond0 of a has 1 of 2"],
      [bonds("mtu = 9000"), bonds("mtu = 1500"), "MTU 1500"],
      ['versions.min = "0.7.0"', 'versions.min = "0.6.0"', "older than 0.7.0: a"],
      ['versions.max = "0.7.0"', 'versions.max = "0.7.1"', "newer than 0.7.0: b"],
      ["versions.uniform = true", "versions.uniform = false", "0.6.0, 0.7.1"],
    ] as const;
    for (const [deviating, fitting, text] of cases)
      expect([site.deviations(deviating)[0], site.deviations(fitting)]).toEqual([expect.stringContaining(text), []]);
  });

  it("storage is compared with the volumes", () => {
    const bench = new MigrationBench({ volumes: [localVolume] });
    bench.apply([VolumeBound.of("log.0.data", { node: "a1", driver: "lvm", sizeBytes: 1, tenant: null })]);
    expect(findDeviations(bench.world, read('[storage]\ndrivers = ["folder"]\nmin_copies = 2'))).toEqual([
      { key: "storage.drivers", text: "volumes of another driver than folder: log.0.data" },
      { key: "storage.min_copies", text: "volumes with fewer than 2 copies: db.0.data" },
    ]);
  });

  it.each([
    ["current", 0],
    ["outdated", 1],
  ] as const)("a second DRBD copy that is %s leaves %i deviations", (second, count) => {
    const bench = new MigrationBench({ volumes: [localVolume] });
    const stored = bench.world.get(volumes, "db.0.data")!;
    const row = { ...stored.row, driver: "drbd", drbd: { copies: [{ state: "current" }, { state: second }] } };
    const all = (table: unknown) => (table === volumes ? [{ id: "db.0.data", row }] : []);
    const world = { all, countBy: () => 0, by: () => [] } as unknown as World;
    expect(findDeviations(world, read("storage.min_copies = 2"))).toHaveLength(count);
  });

  it("boot recovery tightens a rollout, and loosens nothing", () => {
    const termsUnder = (policy: string, ...lines: string[]) => {
      const bench = new RolloutBench("w1");
      bench.apply([adopted(`[boot]\n${policy}`)]);
      bench.deploy(image(2), ...lines);
      bench.until(() => bench.operation !== "");
      const { attempts, confirmWithinMs, rollback } = specOf(bench.world.get(operations, bench.operation)!.row);
      return [attempts, confirmWithinMs, rollback];
    };
    expect(termsUnder('attempts = 1\nconfirm_within = "2m"\nrollback = true', "rollback = false")).toEqual([1, 120_000, true]);
    expect(termsUnder('attempts = 9\nconfirm_within = "2h"\nrollback = false')).toEqual([3, 900_000, true]);
  });

  it("each threshold is read by a rule", () => {
    const files = globSync(join(root, "packages/core/src/**/*.ts")).filter(
      (file) => !/\.test\.|\/testing\/|\/profile\//.test(file),
    );
    const readers = files.map((file) => readFileSync(file, "utf8")).filter((source) => source.includes("thresholdsOf("));
    const unread = Object.keys(profileFile.keys?.["thresholds"]?.keys ?? {}).filter((key) => !readers.join().includes(key));
    expect(unread).toEqual([]);
  });
});

describe("the file", () => {
  const example = /```toml\n([^`]+)/.exec(readFileSync(join(root, "docs/guides/sites/profiles.md"), "utf8"))![1]!;

  it("of the guide is read, and stored as an event", () => {
    const site = new Site();
    site.apply([adopted(example.replace(/^(?:name|version) = .*\n/gm, (line, at: number) => (at < 30 ? "" : line)))]);
    expect(profileOf(site.world)).toMatchObject({ boot: { confirmWithinMs: 600_000 }, operations: { rollout: "two-people" } });
  });

  it.each([
    ['[operations]\nreboot = "self-service"', "4: reboot must be one of operator, disabled"],
    ['[operations]\nmigration = "self-service"', "4: migration must be one of window"],
    ['[operations]\nwindows = ["Sunday night"]', "4: windows must be"],
    ["[topolgy]", "3: topolgy is not known here; did you mean topology?"],
    ['[snapshots]\nschedule = "0 0 31 2 *"', "4: the schedule never comes due"],
    ['[versions]\nmin = "0.7.0"\nmax = "0.6.0"', "5: it is below min"],
  ])("refuses %j at its line", (body, wanted) => {
    const result = readProfile("p.toml", profileText(body));
    expect("faults" in result && result.faults.map(({ line, message, hint }) => `${line}: ${message}; ${hint}`)[0]).toContain(
      wanted,
    );
  });

  it("gives a profile that can be stored, or faults, however it is damaged", async () => {
    const damage = fc.tuple(
      fc.nat(example.length),
      fc.nat(12),
      fc.constantFrom("", '"', "[", "]]", "\n", "=", "-1", "{}", "1e99", "\0"),
    );
    const check = ([at, cut, put]: [number, number, string]): void => {
      const profile = readProfile("p.toml", example.slice(0, at) + put + example.slice(at + cut));
      if ("faults" in profile) expect(profile.faults.length).toBeGreaterThan(0);
      else siteProfile.events[0]!.parse({ ...adopted(""), adoption: { text: "", signatures: [], profile, by: "", at: 0 } });
    };
    await fc.assert(fc.property(damage, check), { seed: 32, numRuns: 400 });
  });

  it("has a reference with every key", () => {
    const path = join(root, "docs/reference/profile-toml.md");
    const mark = "<!-- The rest is generated from packages/core/src/sites/profile/file.ts. -->";
    const all = Object.entries(profileFile.keys ?? {});
    const top = Object.fromEntries(all.filter(([, { keys }]) => keys === undefined));
    const tables = [
      renderKeyTable(
        "At the top",
        "What it is, and for whom.",
        flattenKeys(top, "", () => true),
      ),
      ...all.flatMap(([name, { keys, doc }]) =>
        keys
          ? renderKeyTable(
              `[${fileKeyOf(name)}]`,
              doc,
              flattenKeys(keys, "", () => true),
            )
          : [],
      ),
    ];
    const page = `${readFileSync(path, "utf8").split(mark)[0]}${mark}\n\n${tables.join("\n")}`;
    if (process.env["AETHER_WRITE_DOCS"] === "1") writeFileSync(path, page);
    expect(readFileSync(path, "utf8")).toBe(page);
  });
});
