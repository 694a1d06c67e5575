/** OpenSSH's ssh-keygen is the judge, in both directions. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterAll, describe, expect, it } from "vitest";
import { parsePublicKey } from "./public-key.ts";
import { parseSignature } from "./sshsig.ts";
import { hasKeygen } from "./testing/keygen.ts";
import { makeKey } from "./testing/keys.ts";
import { wireStrings } from "./wire.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-sshsig-"));
afterAll(() => rmSync(folder, { recursive: true }));
const keygen = (words: string, input = ""): string =>
  execFileSync("ssh-keygen", words.split(" "), { cwd: folder, input, encoding: "utf8", stdio: "pipe" });
const namespace = "aether-release";
const message = "a statement\n";

function signs(text: string, wanted = namespace, signed = message): boolean {
  const signature = parseSignature(text);
  return typeof signature !== "string" && signature.signs(wanted, signed);
}

/** No change of a byte makes it throw, and none leaves a good signature. */
async function damage(compact: string, numRuns: number): Promise<void> {
  const bytes = Buffer.from(compact, "base64");
  const change = fc.tuple(fc.nat(bytes.length - 1), fc.integer({ min: 1, max: 255 }), fc.constantFrom("flip", "cut", "insert"));
  const isRefused = ([at, bits, how]: readonly [number, number, string]): boolean => {
    const middle = how === "flip" ? [bytes.readUInt8(at) ^ bits] : [bits, bytes.readUInt8(at)];
    const changed = Buffer.concat([
      bytes.subarray(0, at),
      ...(how === "cut" ? [] : [Buffer.from(middle), bytes.subarray(at + 1)]),
    ]);
    // That would fill the reserved field, which the protocol says to ignore.
    return !signs(changed.toString("base64")) || (how === "insert" && at === bytes.indexOf(namespace) + namespace.length + 3);
  };
  await fc.assert(fc.property(change, isRefused), { numRuns });
}

describe.skipIf(!hasKeygen)("with ssh-keygen", () => {
  it.each(["ed25519 -b 256", "ecdsa -b 256", "ecdsa -b 384", "ecdsa -b 521", "rsa -b 2048"])(
    "what a key of %s signs counts",
    async (kind) => {
      const name = kind.replaceAll(" ", "");
      keygen(`-q -t ${kind} -N  -f ${name}`);
      const key = readFileSync(join(folder, `${name}.pub`), "utf8")
        .split(" ", 2)
        .join(" ");
      expect(parsePublicKey(key)).toMatchObject({ text: key, fingerprint: keygen(`-l -f ${name}.pub`).split(" ")[1] });
      for (const algorithm of ["sha512", "sha256"]) {
        const text = keygen(`-Y sign -f ${name} -n ${namespace} -O hashalg=${algorithm}`, message);
        expect(parseSignature(text)).toMatchObject({ namespace, key: { text: key } });
        expect([signs(text), signs(text.replaceAll("\n", "\r\n"))]).toEqual([true, true]);
        expect([signs(text, "aether-system"), signs(text, namespace, `${message} `)]).toEqual([false, false]);
        await damage(text.replace(/-.*-|\s/g, ""), 40);
      }
    },
  );

  it.each([false, true])("ssh-keygen accepts what the tests' keys sign, as this does; a hardware key: %s", (isHardware) => {
    const key = makeKey("ada", isHardware);
    writeFileSync(join(folder, "signers"), `ada ${key.signer.key}\n`);
    writeFileSync(join(folder, "sig"), key.sign(namespace, message));
    expect(keygen(`-Y verify -f signers -I ada -n ${namespace} -s sig`, message)).toMatch(/^Good/);
    expect(signs(key.sign(namespace, message))).toBe(true);
  });

  it("refuses a short RSA key, and a certificate", () => {
    keygen("-q -t rsa -b 1024 -N  -f short");
    expect(parseSignature(keygen("-Y sign -f short -n a"))).toBe("it has 1024 bits, and RSA needs 2048 to 16384");
    keygen("-q -s short -I ada short.pub");
    expect(parseSignature(keygen("-Y sign -f short-cert.pub -n a"))).toMatch(/is a certificate/);
  });
});

it("takes no damaged signature, and never throws", async () => {
  for (const isHardware of [false, true])
    await damage(
      makeKey("ada", isHardware)
        .sign(namespace, message)
        .replace(/-.*-|\s/g, ""),
      500,
    );
  expect(signs(makeKey("ada").sign(namespace, message, "sha1"))).toBe(false);
  const types = [
    "ssh-ed25519",
    "ssh-rsa",
    "ecdsa-sha2-nistp256",
    "sk-ssh-ed25519@openssh.com",
    "sk-ecdsa-sha2-nistp256@openssh.com",
  ];
  const field = fc.oneof(
    fc.constant("nistp256"),
    ...[0, 32, 65, 256].map((minLength) => fc.uint8Array({ minLength, maxLength: minLength + 1 })),
  );
  await fc.assert(
    fc.property(fc.constantFrom(...types), fc.array(field, { maxLength: 3 }), fc.string(), (type, fields, text) => {
      const key = wireStrings(type, ...fields.map((one) => Buffer.from(one)));
      const whole = Buffer.concat([Buffer.from("SSHSIG\0\0\0\x01"), wireStrings(key, namespace, "", "sha512", key)]);
      return !signs(whole.toString("base64")) && !signs(text) && typeof parsePublicKey(text) === "string";
    }),
    { numRuns: 500 },
  );
});

it("gives an RSA key one form, so that padding does not make two keys of it", () => {
  const written = (...numbers: Buffer[]) => `ssh-rsa ${wireStrings("ssh-rsa", ...numbers).toString("base64")}`;
  const modulus = Buffer.concat([Buffer.alloc(1), Buffer.alloc(256, 0xc1)]);
  expect(parsePublicKey(written(Buffer.from([0, 1, 0, 1]), modulus))).toMatchObject({
    text: written(Buffer.from([1, 0, 1]), modulus),
  });
  expect(parsePublicKey(written(Buffer.from([1]), modulus))).toBe("its exponent is not usable");
});
