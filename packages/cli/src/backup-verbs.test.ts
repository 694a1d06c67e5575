/** The commands of backups and snapshots, against a member whose jobs all end at once. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { describe, expect, it } from "vitest";
import { parseCommandLine } from "./base/terminal/parse.ts";
import { processShell } from "./base/terminal/shell.ts";
import { commands, groups } from "./commands.ts";
import { applicationKind } from "./delivery/backup/kind.ts";
import type { ConnectedSession } from "./storage/backup/api.ts";
import { machineKind } from "./storage/backup/machine/kind.ts";
import type { Subject, SubjectKind } from "./storage/backup/subject.ts";
import { verbs, type Verb } from "./storage/backup/verbs.ts";
import { volumeKind } from "./storage/backup/volume.ts";

const quietShell = processShell(true);
const disks = ["db.0.data", "db.0.wal"];
const kept = "before-restore-0000000a";
const job = { id: "job", volume: "db.0.data", state: "succeeded", endedAt: 1, outcome: {} };
const parts = disks.map((volume) => ({ volume, backup: "b359aec7", consistency: "frozen" }));
const set = { id: "0000000c", at: 1, volumes: parts, missing: [], obstacle: null };

const bind =
  <S extends Subject>(kind: SubjectKind<S>, verb: Verb) =>
  async (session: ConnectedSession) =>
    verbs[verb](kind, await kind.open(session));
const restoreVolume = bind(volumeKind, "restore");
const restoreMachine = bind(machineKind, "restore");
const restoreApplication = bind(applicationKind, "restore");

class Member {
  printed = "";
  state = "running";
  unfilled: readonly string[] = [];
  job: object = job;
  sets: readonly object[] = [set];
  timePlan: object | undefined;
  keptOfWal = kept;
  backupLabel: object = {};
  deadNode: string | undefined;
  frontPageFails: "always" | "afterwards" | undefined;
  lastBody: object = {};
  /** After a request, the instance is not ready for so many reads. */
  readsUntilReady = 0;
  /** So many reads of a catalog after a request show the backup that ends a restore. */
  closingBackups = 0;
  readonly requests: string[] = [];

  open(line: string): ConnectedSession {
    const parsed = parseCommandLine(line.split(" "), commands, groups);
    if (parsed.kind !== "run") throw new Error(`${line} asks for help`);
    const print = (text: string): void => void (this.printed += text);
    const shell = { ...quietShell, out: print, err: print };
    const api = {
      call: async (method: string, path: string, options: { body?: { task?: object } }) =>
        method === "GET" ? this.#read(path) : this.#request(path, options.body),
      bytes: async (path: string) => this.#list(path),
    };
    return { api, call: parsed.call, shell } as unknown as ConnectedSession;
  }

  #request(path: string, body: { task?: object } = {}): object {
    this.lastBody = body;
    this.requests.push([path.split("/")[3], ...Object.values(body.task ?? {})].join(" "));
    this.readsUntilReady = 2;
    return { answer: { job: "job", jobs: ["job"] } };
  }

  #list(path: string): readonly Buffer[] {
    if (path.startsWith("/v1/findings/outages"))
      return [Buffer.from(`${JSON.stringify({ index: 1, outages: this.#listOutages() })}\n`)];
    const volumes = [...disks, "create"].map((id) => ({ id, inUse: this.state === "running", workload: "db" }));
    return [Buffer.from(`${JSON.stringify({ index: 1, volumes, services: [{ name: "db", application: "shop" }] })}\n`)];
  }

  #read(path: string): object {
    if (path.startsWith("/v1/serving")) return { outages: [...this.#listOutages(), ...this.#listFailingPages(path)] };
    if (path.startsWith("/v1/names")) return { names: [] };
    if (path.startsWith("/v1/volume-jobs/")) return { ...this.job, jobs: [this.job] };
    const restorePlan = { replaces: "1 MiB", whyNotKept: null, staysOn: this.deadNode };
    const volumes = parts.map((part) => ({ ...part, restorePlan }));
    if (path.startsWith("/v1/applications/"))
      return {
        volumes,
        unfilled: this.unfilled,
        leftOut: [],
        backups: this.sets,
        obstacle: null,
        undo: null,
        timePlan: this.timePlan,
      };
    if (path.startsWith("/v1/workloads/db/snapshots"))
      return { snapshots: [{ name: "old", instance: "db.0", at: 1, disks, changes: [], unusable: null }] };
    if (path.startsWith("/v1/vm-backups/")) return { disks: disks.map((volume) => ({ volume })) };
    if (path.startsWith("/v1/workloads/")) return this.#readWorkload();
    if (this.requests.length > 0 && this.closingBackups-- > 0)
      return { restoredAt: 1, jobs: [{ id: "job", task: { kind: "backup" } }] };
    const name = path.includes("wal") ? this.keptOfWal : kept;
    const backups = [{ id: "b359aec7", at: 1, consistency: "frozen", ...this.backupLabel }];
    const undo = { id: name.slice(-8), at: 1, task: { kind: "rollback", name } };
    return { repository: "/backups", restorePlan, backups, problems: [], snapshots: [{ name, at: 1, keptUntil: 2 }], undo };
  }

  #listOutages(): readonly object[] {
    if (this.readsUntilReady > 0) this.readsUntilReady--;
    return this.readsUntilReady === 0 ? [] : [{ id: "db", name: "db", why: "it starts", outlook: "starting" }];
  }

  #listFailingPages(path: string): readonly object[] {
    const fails = this.frontPageFails === "always" || (this.frontPageFails === "afterwards" && this.requests.length > 0);
    const page = { id: "api", name: "api", why: "api.test/ answers with the status 500", rule: "route-failing", command: "" };
    return fails && !path.includes("visit=false") ? [{ ...page, outlook: "failing" }] : [];
  }

  #readWorkload(): object {
    const instances = [{ name: "db.0", workload: "db", ready: true }];
    return {
      state: this.state,
      instances,
      spec: { replicas: 1, template: { kind: "vm", volumes: [{ name: "data" }, { name: "wal" }] } },
    };
  }
}

it.each([
  ["volume restore db.0.data --undo --yes", restoreVolume],
  ["app restore shop --yes", restoreApplication],
])("`%s` waits until the instance is ready again", async (line, restore) => {
  const member = new Member();
  await restore(member.open(line));
  expect(member.requests).toHaveLength(1);
  expect(member.readsUntilReady).toBe(0);
  expect(member.printed).not.toContain("warning");
});

it.each([
  ["volume restore db.0.data --backup b359aec7 --yes", restoreVolume],
  [`app restore shop --backup ${set.id} --yes`, restoreApplication],
])("the plan of `%s` names the backup and its time", async (line, restore) => {
  const member = new Member();
  await restore(member.open(line));
  expect(member.printed).toMatch(/this replaces the data of .* with backup \w+ of 1970-01-01/);
});

it.each([undefined, "always"] as const)(
  "a restore advises on a changed setting only if something is down (%s)",
  async (fails) => {
    const member = new Member();
    member.frontPageFails = fails;
    member.job = { ...job, outcome: { secrets: [{ path: "shop/GREETING", state: "setting", at: 0 }] } };
    await restoreApplication(member.open("app restore shop --yes --timeout 1s"));
    expect(member.printed.includes("--only secret/shop/GREETING")).toBe(fails !== undefined);
  },
);

it.each([
  ["volume restore db.0.data", restoreVolume, ["db.0.data"]],
  ["app restore shop", restoreApplication, disks],
])("`%s` tells the member of the dead node that its question has shown", async (line, restore, lost) => {
  const member = new Member();
  member.deadNode = "a1";
  const session = member.open(line);
  const ask = async (): Promise<string> => {
    member.deadNode = undefined;
    return line.split(" ")[2] ?? "";
  };
  await restore({ ...session, shell: { ...session.shell, inIsTerminal: true, ask } });
  expect(member.lastBody).toMatchObject({ plannedVolumes: lost.map((volume) => ({ volume, staysOn: "a1" })) });
});

describe("an application", () => {
  it("is restored by a request that names the volumes of its plan", async () => {
    const member = new Member();
    await restoreApplication(member.open("app restore shop --yes --detach"));
    expect(member.lastBody).toEqual({ backup: set.id, plannedVolumes: disks.map((volume) => ({ volume })) });
  });

  it("is restored only after the backups of a job that has not run are read", async () => {
    const member = new Member();
    member.unfilled = ["report.0.out"];
    await restoreApplication(member.open("app restore shop --yes --detach"));
    expect(member.requests).toEqual(["report.0.out list report.0.out", "shop"]);
  });

  it("is not restored without a job's volume whose repository does not open", async () => {
    const member = new Member();
    member.unfilled = ["report.0.out"];
    member.job = { ...job, volume: "report.0.out", state: "failed", outcome: { fault: "wrong password" } };
    await expect(restoreApplication(member.open("app restore shop --yes --detach"))).rejects.toThrow("wrong password");
    expect(member.requests).toEqual(["report.0.out list report.0.out"]);
  });

  it("shows the backup of each volume", async () => {
    const member = new Member();
    await bind(applicationKind, "showBackup")(member.open("app backup show shop"));
    expect(member.printed).toMatch(/^db.0.wal +consistent/m);
  });

  it("verifies a repository once", async () => {
    const member = new Member();
    await bind(applicationKind, "verify")(member.open("app backup verify shop"));
    expect(member.requests).toEqual(["db.0.wal verify"]);
  });
});

describe("a machine", () => {
  const undo = "workload restore db --undo --yes";

  it("gets all its replaced disks back, once it is stopped", async () => {
    const member = new Member();
    await expect(restoreMachine(member.open(undo))).rejects.toThrow("must be stopped");
    member.state = "stopped";
    await restoreMachine(member.open(undo));
    expect(member.requests).toEqual(disks.map((disk) => `${disk} rollback ${kept}`));
  });

  it("gets no disks of two moments", async () => {
    const member = new Member();
    member.keptOfWal = "before-restore-0000000b";
    await expect(restoreMachine(member.open(undo))).rejects.toThrow("not last restored together");
  });

  it.each(["--snapshot a --as copy", "--undo --snapshot a", "--undo --stopped"])("is not restored with %s", async (flags) => {
    await expect(restoreMachine(new Member().open(`workload restore db ${flags}`))).rejects.toThrow("do not go together");
  });
});

describe("a volume", () => {
  it("lists its snapshots", async () => {
    const member = new Member();
    await bind(volumeKind, "listSnapshots")(member.open("volume snapshot list db.0.data"));
    expect(member.printed).toMatch(/^before-restore-0000000a .* replaced data/m);
  });
});

it.for([
  [[], "deploy under the names of that time, restore, and rename again"],
  [
    [{ ...set, madeFor: "store" }],
    `is of the application store; if that is a former name: aether app restore shop --backup ${set.id}`,
  ],
] as const)("a restore that finds no backup says how to get one from before a rename: %j", async ([sets, way]) => {
  const member = new Member();
  member.sets = sets;
  await expect(restoreApplication(member.open("app restore shop --yes"))).rejects.toMatchObject({
    hint: expect.stringContaining(way),
  });
});

it.each(["--now", "--dry-run --internet", "--snapshot a --mask true", "--lifetime 1d"])(
  "an application is not replaced by a restore with %s, which is for a copy",
  async (flags) => {
    await expect(restoreApplication(new Member().open(`app restore shop --yes ${flags}`))).rejects.toThrow("only for a copy");
  },
);

describe("the restore of an application", () => {
  const gap = { kind: "gap", at: 20_000, volume: "db.0.data", before: 9_000, after: 25_000 };
  const restoreAt = (member: Member, at: string) => restoreApplication(member.open(`app restore shop --yes --detach --at ${at}`));

  it("to a time in a gap takes the last second before it, and says so", async () => {
    const member = new Member();
    member.timePlan = { ...gap, instead: { kind: "replay", at: 9_000, volumes: [] } };
    await restoreAt(member, "1970-01-01T00:00:20");
    expect(member.lastBody).toMatchObject({ at: 9_000 });
    expect(member.printed).toMatch(/has a gap at .*\nso the database returns to 1970-01-01 00:00:09 UTC/);
  });

  it("to a time names the moment of each volume in its plan, its question and its result", async () => {
    const member = new Member();
    const replay = { kind: "restore", from: "db.0.data", backup: "b359aec7", replay: { kind: "time", at: 9_000 } };
    const volumes = [
      { volume: "db.0.data", task: replay, at: 9_000 },
      { volume: "db.0.wal", task: { kind: "rollback", name: kept }, at: 22_000 },
    ];
    member.timePlan = { ...gap, instead: { kind: "replay", at: 9_000, volumes } };
    await restoreApplication(member.open("app restore shop --dry-run --at 1970-01-01T00:00:20"));
    await restoreApplication(member.open("app restore shop --yes --at 1970-01-01T00:00:20"));
    const moments = "the database of 1970-01-01 00:00:09 UTC and the other data of 1970-01-01 00:00:22 UTC";
    expect(member.printed).toContain("db.0.wal returns to 1970-01-01 00:00:22 UTC, just before an earlier restore");
    expect(member.printed).toContain(`2 volumes of shop with ${moments}, and stops`);
    expect(member.printed).toContain(`shop is restored from ${moments}:`);
  });

  it.each([
    ["1970-01-01T00:00:20", true],
    ["1970-01-01T00:00:20Z", false],
  ])("to %s, before all backups, names that cause alone", async (at, remindsOfUtc) => {
    const member = new Member();
    member.sets = [{ ...set, at: 24_000 }];
    member.timePlan = { ...gap, before: null };
    const failure = await restoreAt(member, at).catch((error) => error);
    expect(failure.message).toContain("does not reach back");
    expect(failure.hint.includes("without a zone is UTC")).toBe(remindsOfUtc);
    expect(member.printed).not.toContain("is taken");
  });

  it.for([
    { line: "volume restore db.0.data", restore: restoreVolume, state: "running", fails: true },
    { line: "volume restore db.0.data", restore: restoreVolume, state: "stopped", fails: false },
    { line: "workload restore db --snapshot old", restore: restoreMachine, state: "running", fails: true },
  ])("the plan of $line says whether requests fail while it is $state", async ({ line, restore, state, fails }) => {
    const member = new Member();
    member.state = state;
    await restore(member.open(`${line} --yes --detach`));
    expect(member.printed.includes("requests that need this data fail")).toBe(fails);
  });

  it.for([
    { frontPageFails: "always", ending: "done" },
    { frontPageFails: "afterwards", ending: "the data is restored, but api fails" },
  ] as const)("with a front page that fails $frontPageFails ends with: $ending", async ({ frontPageFails, ending }) => {
    const member = new Member();
    member.frontPageFails = frontPageFails;
    const restored = restoreApplication(member.open("app restore shop --yes --timeout 1s"));
    expect(await restored.then(() => "done", errorText)).toBe(ending);
  });

  it("with --dry-run prints the plan, and requests nothing", async () => {
    const member = new Member();
    await restoreApplication(member.open("app restore shop --yes --dry-run"));
    expect(member.printed).toMatch(
      /the present data of db.0.data[^]*requests that need this data fail .*\nthis replaces the data of 2 volumes/,
    );
    expect(member.requests).toEqual([]);
  });

  it("that is restored in part ends with the command for a whole backup", async () => {
    const member = new Member();
    await restoreApplication(member.open("app restore shop --yes"));
    expect(member.printed).not.toContain("app backup create");
    member.timePlan = { ...gap, instead: { kind: "replay", at: 9_000, volumes: [] } };
    await restoreApplication(member.open("app restore shop --yes --at 1970-01-01T00:00:20"));
    expect(member.printed).toMatch(/aether app backup create shop\n$/);
  });

  it("announces the backup that ends its restore, and says when that is done", async () => {
    const member = new Member();
    member.closingBackups = 1;
    await restoreApplication(member.open("app restore shop --yes"));
    expect(member.printed).toMatch(/backing up the restored data[^]*the restored data is backed up\n$/);
  });

  it("blames no dump if the last backup would undo a restore", async () => {
    const member = new Member();
    member.sets = [{ ...set, replaced: ["db.0.data"] }];
    await expect(restoreApplication(member.open("app restore shop --yes"))).rejects.toThrow(
      /undo a restore that was made since$/,
    );
  });

  it("cannot be undone before there was one", async () => {
    await expect(restoreApplication(new Member().open("app restore shop --undo"))).rejects.toThrow(
      /no restore to undo.*a drain or a migration/,
    );
  });
});

describe("a volume's part of an application's backup", () => {
  function withPart(): Member {
    const member = new Member();
    member.backupLabel = { set: { id: set.id } };
    return member;
  }

  it("is listed under that backup's id", async () => {
    const member = withPart();
    await bind(volumeKind, "listBackups")(member.open("volume backup list db.0.data"));
    expect(member.printed).toContain(set.id);
    expect(member.printed).not.toContain("b359aec7");
  });

  it.each([set.id, "b359aec7"])("is restored by the id %s", async (id) => {
    const member = withPart();
    await restoreVolume(member.open(`volume restore db.0.data --backup ${id} --yes`));
    expect(member.lastBody).toMatchObject({ task: { kind: "restore", backup: "b359aec7" } });
    expect(member.printed).toContain(`is restored from backup ${set.id}`);
  });
});

it("only --forget-missing lets a list forget the backups of a missing repository", async () => {
  const member = new Member();
  await bind(volumeKind, "listBackups")(member.open("volume backup list db.0.data --forget-missing"));
  expect(member.lastBody).toEqual({ task: { kind: "list", from: "db.0.data", forgetsMissing: true } });
});
