import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { RegistryLogin } from "@aether/core/internal/workloads/secret/registry-login";
import { ContainerRuntime } from "../../container/runtime.ts";
import { dataDir, engine, exitOf, launch, launcher, logOf, sh, taskNamed } from "./stage.ts";

/** `private` is in a registry with a password. `elsewhere` names the same digest in an open one that lacks it. */
const references = () => JSON.parse(readFileSync("/payload/private.json", "utf8")) as Record<"private" | "elsewhere", string>;

export async function logins(): Promise<void> {
  const host = references().private.split("/")[0]?.replace(":", "_");
  const known: Record<string, RegistryLogin> = {
    [`tenants/shop/registries/${host}`]: { username: "reader", password: "pä:ss word" },
    [`tenants/bank/registries/${host}`]: { username: "reader", password: "a guess" },
    [`tenants/post/registries/${host}`]: { username: "reader", password: "pä:ss word" },
  };
  const runtime = new ContainerRuntime(dataDir, launcher, async (path) => known[path] ?? null);
  const load = (tenant: string | null, reference = references().private) =>
    runtime.loadImage(taskNamed(`of-${tenant}`, { image: { reference } }, { tenant }), new AbortController().signal);
  await assert.rejects(load(null), /if the image is private: aether secret set registries\/127\.0\.0\.1_\d+ -/);
  await load("shop");
  await assert.rejects(load("bank"), /check the secret tenants\/bank\/registries/);
  await assert.rejects(load("club"), /secret set tenants\/club\/registries/);
  await assert.rejects(load("club", references().elsewhere), /cannot load the image/);
  await assert.rejects(load(null), /cannot load the image/);
  await load("post");
  assert.equal(sh(`grep -rls ${Buffer.from("reader:pä:ss word").toString("base64")} /run/aether-* /root '${dataDir}' || :`), "");
}

export async function declaredVolumes(): Promise<void> {
  sh(`mkdir -p /tmp/root/bin /tmp/root/etc /tmp/kept; cp /bin/busybox /tmp/root/bin/; echo app:x:77:88::/:/bin/sh >/tmp/root/etc/passwd
    tar -cf /tmp/root.tar -C /tmp/root .
    ${engine} import --change 'VOLUME /data' --change 'USER app' /tmp/root.tar localhost/keeper:1
    ${engine} save --output /tmp/keeper.tar localhost/keeper:1`);
  const image = { digest: `sha256:${"c".repeat(64)}`, name: "keeper.tar" };
  const template = {
    image,
    command: ["/bin/busybox", "stat", "-c", "%u:%g", "/data"],
    container: { requireVolumes: true },
  } as const;
  const artifacts = { [image.digest]: "/tmp/keeper.tar" };
  await assert.rejects(
    launch(taskNamed("forgetful", template, { artifacts })),
    /its image keeps data in \/data, which each update/,
  );
  const volumes = [{ name: "data", path: "/data/", sizeBytes: 2 ** 20, driver: "folder" }] as const;
  const task = taskNamed(
    "mindful",
    { ...template, volumes },
    { artifacts, volumes: { data: { type: "folder", path: "/tmp/kept" } } },
  );
  await launch(task);
  assert.deepEqual([(await exitOf(task)).code, logOf(task)], [0, "77:88\n"]);
}
