/** Compose files in a real repository, converted by the real process. */
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { ServiceReleased } from "@aether/core/internal/delivery/application/events";
import { deploymentsOf } from "@aether/core/internal/delivery/deployment/state";
import { ApproveGitCommit } from "@aether/core/internal/sources/git-source/commands";
import type { SourceSpec } from "@aether/core/internal/sources/git-source/spec";
import { sourceIn } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { applicationKind } from "@aether/core/internal/sources/object/application";
import { SecretSet } from "@aether/core/internal/workloads/secret/events";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { InputFault } from "../../../base/process/input-fault.ts";
import { requireReadable } from "../../open-repository.ts";
import { Leader, sealPlainly } from "../testing/leader.ts";
import { encryptWithSops, hasSops } from "../testing/upstream.ts";
import type { Questions } from "./questions.ts";
import { convertInProcess } from "./converter.ts";

/** The keys stand on line 4. */
const web = (keys = "", tag = "1"): string => `services:\n  web:\n    image: example.org/web:${tag}\n    ${keys}\n`;
const specOf = ({ world }: Leader, name = "fleet") => applicationKind.read(world, name)?.services[0]?.content.spec;
const paths = ["compose.yaml"];

const startLeader = (settings: Partial<SourceSpec> = {}): Leader => new Leader(settings);

/** The bench has no controller of services. */
function makeStable(leader: Leader): void {
  for (const { row } of deploymentsOf(leader.world, "web", "open"))
    leader.apply([ServiceReleased.of("web", { release: row.release })]);
}

describe("a Compose file in git", { timeout: 300_000 }, () => {
  it("is read only if a path names it", async () => {
    const leader = startLeader({ paths: ["."] });
    expect(await leader.push("alone", { "compose.yaml": web() })).toContain("refused");
    expect(JSON.stringify(leader.shown)).toContain("--path compose.yaml");
    expect(await leader.push("beside", { "job.toml": 'command = ["true"]' })).toBe("applied beside");
    expect(specOf(leader)).toBeUndefined();
    leader.configure({ paths: ["*"] });
    await leader.sync();
    expect(specOf(leader)).toBeUndefined();
  });

  it("follows its image's settings and a new tag, and stays as it is while the registry does not answer", async () => {
    const leader = startLeader({ paths });
    leader.imageSettings = { processors: [], ports: ["8000/tcp"], volumes: [] };
    const keys = "volumes: [./html:/www:ro]";
    expect(await leader.push("first", { "compose.yaml": web(keys), "html/index.html": "hello" })).toBe("applied first");
    expect(specOf(leader)).toMatchObject({ imageTag: "1", template: { ports: [{ to: 8000 }] } });
    expect(leader.stored).toEqual(["html.folder.tar"]);
    leader.tag = "2";
    expect(await leader.push("raised", { "compose.yaml": web(keys, "2") })).toBe("applied raised");
    expect(specOf(leader)?.imageTag).toBe("2");
    leader.imageSettings = new InputFault("the registry answered 503", "try again");
    expect(await leader.push("unrelated")).toBe("applied unrelated");
    expect(leader.shown.applied?.plan.count).toBe(0);
    leader.repository = leader.open();
    expect(await leader.push("new leader")).toContain("refused: compose.yaml:3:1: the registry answered 503");
  });

  it("takes a variable from a secret, never from the member, and never into what stays readable", async () => {
    vi.stubEnv("PASS", "of the member");
    onTestFinished(() => void vi.unstubAllEnvs());
    const leader = startLeader({ paths });
    const files = {
      "compose.yaml": web('environment: { DB: "pg://shop:${PASS}@db" }\n    env_file: app.env'),
      "app.env": "A=$PASS",
    };
    expect(await leader.push("first", files)).toContain(
      "compose.yaml:4:1: services.web.environment.DB uses a variable that is not set",
    );
    leader.apply([SecretSet.of("fleet/PASS", { sealed: sealPlainly("hush") })]);
    expect(await leader.sync()).toBe("applied first");
    expect(specOf(leader)?.template.environment).toEqual({
      DB: "pg://shop:${secrets:fleet/PASS}@db",
      A: "${secrets:fleet/PASS}",
    });
    expect(await leader.push("leak", { "compose.yaml": web("user: $PASS") })).toContain("a variable that is a secret");
  });

  describe("with an override file", () => {
    const override = "services: { web: { ports: !reset [], volumes: [data:/data] } }\nvolumes: { data: }\n";
    const files = { "compose.yaml": web('ports: ["5432:5432"]'), "compose.override.yaml": override };
    const approve = (leader: Leader) => leader.must(ApproveGitCommit.of("fleet", { digest: leader.shown.waiting?.digest ?? "" }));
    const atLevel9 = (leader: Leader) => leader.apply([FeatureLevelRaised.of("home", { from: 8, level: 9 })]);

    it("is read with it, and follows its changes", async () => {
      const leader = startLeader({ paths });
      atLevel9(leader);
      expect(await leader.push("first", files)).toBe("applied first");
      expect(specOf(leader)?.template).toMatchObject({ ports: [], volumes: [{ path: "/data" }] });
      const changed = override.replace("ports:", "user: bob, ports:");
      expect(await leader.push("second", { "compose.override.yaml": changed })).toBe("applied second");
    });

    it("waits for approval before that file first changes what runs", async () => {
      const leader = startLeader({ paths });
      await leader.push("first", { "compose.yaml": files["compose.yaml"] });
      atLevel9(leader);
      await leader.push("second", files);
      expect(leader.shown.waiting?.reasons).toEqual([
        expect.stringContaining("compose.override.yaml, which the source has not read"),
      ]);
      expect(specOf(leader)?.template.volumes).toEqual([]);
      approve(leader);
      expect(await leader.sync()).toBe("applied second");
      expect(specOf(leader)?.template.volumes).toHaveLength(1);
    });
  });

  describe("with labels of Traefik", () => {
    const rule = '"traefik.http.routers.web.rule=Host(`shop.example.com`)"';
    const shop = (keys = ""): string => `name: fleet
${web(`expose: [80]
    ${keys}`)}`;
    const labelled = shop(`labels: [traefik.enable=true, ${rule}]`);
    const routesOf = ({ world }: Leader) => applicationKind.read(world, "fleet")?.services[0]?.content.routes;

    it("publishes a host that a commit asks for, and closes it when a commit guards it in Traefik's file", async () => {
      const leader = startLeader({ paths });
      const proxy =
        "  proxy: { image: traefik, ports: ['80:80'], volumes: [./traefik.yml:/traefik.yml:ro, /run/docker.sock:/docker.sock] }";
      const settings = (more: string) => `{ providers: { docker: {} }, entryPoints: { web: { address: ":80", ${more} } } }`;
      await leader.push("first", { "compose.yaml": shop() });
      expect(await leader.push("open", { "compose.yaml": labelled + proxy, "traefik.yml": settings("") })).toBe("applied open");
      expect(leader.shown.applied?.plan.notes).toContain("fleet: shop.example.com is published from the labels of services.web");
      expect(await leader.push("guard", { "traefik.yml": settings("http: { middlewares: [login@file] }") })).toBe(
        "applied guard",
      );
      expect(routesOf(leader)).toEqual([]);
    });

    it.each([
      [shop(), labelled, "shop.example.com is published", 1],
      [labelled, shop(`labels: [${rule}]`), "stops serving shop.example.com/, because", 0],
    ])(
      "waits for approval if the applied commit gives other routes than those that run: %#",
      async (then, now, reason, count) => {
        // Another file of the same commit stands for what an earlier release made of it.
        const leader = startLeader({ paths: ["then/compose.yaml"] });
        await leader.push("first", { "then/compose.yaml": then, "compose.yaml": now });
        leader.configure({ paths });
        await leader.push("unrelated");
        expect(leader.shown.waiting?.reasons).toEqual([expect.stringContaining(reason)]);
        leader.must(ApproveGitCommit.of("fleet", { digest: leader.shown.waiting?.digest ?? "" }));
        expect(await leader.sync()).toBe("applied unrelated");
        expect(routesOf(leader)).toHaveLength(count);
      },
    );
  });

  it.each([
    ["", "ulimits: { nofile: 4096 }", "web restarts to get its ulimits"],
    ["", "hostname: rabbit", "web restarts to get its hostname"],
    ["mem_limit: 1g", "", "web restarts without a limit of memory"],
  ])(
    "waits for approval if the applied commit would restart a service that runs with { %s } for { %s }",
    async (then, now, reason) => {
      const leader = startLeader({ paths: ["then/compose.yaml"] });
      await leader.push("first", { "then/compose.yaml": `name: fleet\n${web(then)}`, "compose.yaml": web(now) });
      makeStable(leader);
      leader.configure({ paths });
      await leader.push("unrelated");
      expect(leader.shown.waiting?.reasons).toEqual([`fleet: ${reason}`]);
    },
  );

  it("restarts a service for the ulimits that a commit adds", async () => {
    const leader = startLeader({ paths });
    await leader.push("first", { "compose.yaml": web() });
    makeStable(leader);
    expect(await leader.push("limits", { "compose.yaml": web("ulimits: { nofile: 4096 }") })).toBe("applied limits");
  });

  it("waits for approval before a database starts without its committed folder", async () => {
    const leader = startLeader({ paths });
    await leader.push("first", { "compose.yaml": web("volumes: [./pg:/data]"), "pg/PG_VERSION": "17" });
    expect(leader.shown.waiting?.reasons).toEqual([expect.stringContaining("pg starts empty")]);
    expect(specOf(leader)).toBeUndefined();
  });

  it("makes a secret of a committed password, and follows its changes", async () => {
    const leader = startLeader({ paths });
    for (const password of ["first", "second"]) {
      await leader.push(password, { "compose.yaml": web("environment: [DB_PASS]"), ".env": `DB_PASS=${password}` });
      expect(sealedAt(leader.world, "fleet/DB_PASS")).toEqual(sealPlainly(password));
    }
  });

  it("releases a service for a changed value of .env, and lets a default follow one that is removed", async () => {
    const leader = startLeader({ paths });
    leader.apply([FeatureLevelRaised.of("home", { from: 8, level: 9 })]);
    const changes = () => leader.shown.applied?.plan.changes.map(({ kind, name }) => `${kind} ${name}`);
    await leader.push("first", { "compose.yaml": web('environment: ["LEVEL=${LEVEL:-info}"]'), ".env": "LEVEL=warn" });
    expect(specOf(leader)?.template.environment).toEqual({ LEVEL: "${secrets:fleet/LEVEL}" });
    expect(await leader.push("changed", { ".env": "LEVEL=debug" })).toBe("applied changed");
    expect(changes()).toEqual(["secret fleet/LEVEL", "application fleet"]);
    expect(await leader.push("unrelated")).toBe("applied unrelated");
    expect(changes()).toEqual([]);
    await leader.push("removed", { ".env": "OTHER=1" });
    expect(specOf(leader)?.template.environment).toEqual({ LEVEL: "info" });
  });

  it.skipIf(!hasSops)("takes variables and the files of secrets from SOPS, before .env", async () => {
    const key = await generateX25519Identity();
    const ageKey = "${secrets:aether-git/key}";
    const leader = startLeader({ paths: [...paths, "."], ageKey });
    leader.secrets.set(ageKey, key);
    const files = {
      "compose.yaml": `${web("environment: [SALT]\n    secrets: [token]")}secrets: { token: { file: ignored.txt } }`,
      ".env": "SALT=example",
      "all.sops.yaml": encryptWithSops("fleet: { SALT: hush, token: word }", await identityToRecipient(key), leader.folder),
    };
    expect(await leader.push("first", files)).toBe("applied first");
    expect(specOf(leader)?.template).toMatchObject({
      environment: { SALT: "${secrets:fleet/SALT}" },
      files: [{ content: "${secrets:fleet/token}" }],
    });
    expect(sealedAt(leader.world, "fleet/SALT")).toEqual(sealPlainly("hush"));
  });

  it("names no path outside its commit, and no build", async () => {
    const leader = startLeader({ paths: ["apps/*/compose.yaml"] });
    const outside = join(leader.folder, "outside.env");
    writeFileSync(outside, "A=1");
    symlinkSync(outside, join(leader.upstream.folder, "link"));
    const cases = Object.entries({
      [`env_file: ${outside}`]: "outside of the repository",
      [`extends: { file: ${outside}, service: a }`]: "outside of the repository",
      "volumes: [../../../data:/data]": "outside of the repository",
      "volumes: [~/data:/data]": "outside of the repository",
      "volumes: [../../link:/data]": "symbolic link",
      [`volumes: [./${"a/".repeat(3_000)}a:/data]`]: "more than 4096 characters",
      "build: .": "a git source refuses",
    });
    // Beside `build`, an image that names its registry would be pulled.
    const fileOf = (keys: string): string => (keys === "build: ." ? web(keys).replace("example.org/", "") : web(keys));
    await leader.push("all", Object.fromEntries(cases.map(([keys], at) => [`apps/a${at}/compose.yaml`, fileOf(keys)])));
    expect(sourceIn(leader.world).row.blocked?.faults.map(({ message }) => message)).toEqual(
      cases.map(([, cause], at) => expect.stringMatching(`^apps/a${at}/compose.yaml:4:1: .*${cause}`)),
    );
  });

  it("of a tenant sees none of the cluster's secrets, and only its allowed registries", async () => {
    const leader = startLeader();
    leader.try({ type: "SetTenant", id: "acme", tenant: { quota: {}, vlan: null } });
    leader.try({ type: "RemoveGitSource", id: "fleet" });
    leader.configure({ paths, tenant: "acme" });
    leader.apply([SecretSet.of("fleet/PASS", { sealed: sealPlainly("hush") })]);
    expect(await leader.push("first", { "compose.yaml": web("environment: { A: $PASS, B_PASS: word }") })).toContain(
      "is not set",
    );
    leader.apply([SecretSet.of("tenants/acme/fleet/PASS", { sealed: sealPlainly("own") })]);
    expect(await leader.sync()).toBe("applied first");
    expect(sealedAt(leader.world, "tenants/acme/fleet/web.B_PASS")).toEqual(sealPlainly("word"));
    expect(() => requireReadable(`example.org/web@sha256:${"1".repeat(64)}`, leader.shown.spec)).toThrow("may not ask");
  });

  it("gives a tenant nothing of a node, and no other tenant's name", async () => {
    const leader = startLeader();
    for (const id of ["acme", "other"]) leader.try({ type: "SetTenant", id, tenant: { quota: {}, vlan: null } });
    leader.try({ type: "RemoveGitSource", id: "fleet" });
    leader.configure({ paths, tenant: "acme" });
    for (const keys of ["privileged: true", "volumes: [/etc:/host]", "\nx-aether: { tenant: other }"])
      expect.soft(await leader.push("try", { "compose.yaml": web(keys) }), keys).toMatch(/refused: compose.yaml.*tenant/);
  });

  it("replaces a secret that a person has set only after an approval", async () => {
    const leader = startLeader({ paths });
    leader.try({ type: "SetSecret", id: "fleet/DB_PASS", sealed: sealPlainly("real") });
    await leader.push("first", { "compose.yaml": web("environment: [DB_PASS]"), ".env": "DB_PASS=example" });
    expect(leader.shown.state).toBe("waiting");
    expect(sealedAt(leader.world, "fleet/DB_PASS")).toEqual(sealPlainly("real"));
  });

  it("is refused if its aliases fill the converter's memory, and the next commit is applied", async () => {
    const leader = startLeader({ paths });
    const unfolding = `x-word: &word ${"a".repeat(30_000)}\n${web(`command: [${"*word,".repeat(6_000)}]`)}`;
    expect(await leader.push("large", { "compose.yaml": unfolding })).toContain("128 MiB");
    expect(await leader.push("small", { "compose.yaml": web() })).toBe("applied small");
  });

  it("is refused when its converter has used up its time, also while it waits for an answer", async () => {
    const order = { files: paths, repository: "shop", choices: {} };
    const questions = { stat: () => new Promise(() => undefined) } as unknown as Questions;
    await expect(convertInProcess(order, questions, new AbortController().signal, 3_000)).rejects.toThrow("not converted after");
  });
});
