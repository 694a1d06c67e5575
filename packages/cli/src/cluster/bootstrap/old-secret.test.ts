import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { make as redact } from "effect/Redacted";
import { expect, it, onTestFinished } from "vitest";
import { deriveCaKey } from "@aether/node/internal/base/pki/cluster-ca";
import { keyIdOf } from "@aether/node/internal/workloads/secrets/seal";
import { clusterFolder } from "../../base/home/home.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readClusterFile, resolveSecret } from "../provision/cluster-plan.ts";
import { requireOldSecret } from "./old-secret.ts";

const oldSecret = "the-secret-of-the-lost-cluster";
const backup = [{ noun: "secret", id: "password", wanted: { sealed: { keyId: keyIdOf(deriveCaKey(oldSecret, "shop")) } } }];

/** Without an `answer` there is no terminal. */
function operatorWho(answer?: string) {
  const home = mkdtempSync(join(tmpdir(), "aether-old-secret-"));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const printed: string[] = [];
  const terminal = { inIsTerminal: answer !== undefined, ask: async () => answer, err: (text: string) => printed.push(text) };
  const shell = { home, env: { OLD: oldSecret }, ...terminal } as unknown as Shell;
  const readPlan = async (name: string, more = "") => {
    const file = join(home, "cluster.toml");
    writeFileSync(file, `[cluster]\nname = "${name}"\nsize = 1\n[cloud]\nprovider = "local"\n${more}`);
    return (await readClusterFile(file, shell)).result;
  };
  const check = async (name: string, secret: string): Promise<string> => {
    await requireOldSecret({ plan: await readPlan(name), secret: redact(secret), shell }, "shop", backup);
    return printed.join("");
  };
  return { shell, readPlan, check };
}

it("says nothing if the name and the secret are the old ones", async () => {
  expect(await operatorWho("no").check("shop", oldSecret)).toBe("");
});

it("refuses a script that has another secret or name, and says how to give the old one", async () => {
  const refusal = (hint: string) => ({ code: 4, hint: expect.stringContaining(hint) });
  await expect(operatorWho().check("shop", `not-${oldSecret}`)).rejects.toMatchObject(
    refusal('cluster_secret = "${secrets:old}"'),
  );
  await expect(operatorWho().check("store", oldSecret)).rejects.toMatchObject(refusal('name = "shop"'));
  await expect(operatorWho().check("store", oldSecret)).rejects.toMatchObject(refusal("--without-secrets"));
});

it("goes on at a terminal only after a yes", async () => {
  await expect(operatorWho("").check("store", oldSecret)).rejects.toThrow("could not read 1 secret");
  await operatorWho("y").check("store", oldSecret);
});

it("forgets the secret that a refused run has generated, once the file names the old one", async () => {
  const { shell, readPlan } = operatorWho();
  const folder = clusterFolder(shell.home, "shop");
  mkdirSync(folder.root, { recursive: true });
  await resolveSecret(await readPlan("shop"), folder, shell);
  expect(existsSync(folder.secret)).toBe(true);
  await resolveSecret(await readPlan("shop", '[security]\ncluster_secret = "${env:OLD}"'), folder, shell);
  expect(existsSync(folder.secret)).toBe(false);
});
