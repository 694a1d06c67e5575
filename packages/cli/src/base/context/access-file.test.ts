import { deriveCa } from "@aether/node/internal/base/pki/cluster-ca";
import { describe, expect, it } from "vitest";
import { decodeOrFail } from "../terminal/text-file.ts";
import { parseAccess, renderAccess } from "./access-file.ts";

const ca = await deriveCa("secret", "prod");
const request = { clusterId: "ab".repeat(16), role: "viewer", name: "auditor", hosts: [], days: 1, issue: 2 } as const;
const access = { endpoints: ["10.0.0.1:7400", "[::1]:7400"], ca: ca.certificate, ...(await ca.issue(request)) };
const text = renderAccess(access);
const member = await ca.issue({ ...request, role: "member" });
const otherCa = (await deriveCa("another", "prod")).certificate;
const read = (file: string | Buffer) => parseAccess(decodeOrFail(Buffer.from(file), "f", { what: "" }), "f");

describe("an access file", () => {
  it.each([
    ["as written", text],
    ["with CRLF and a byte-order mark", `\uFEFF${text.replaceAll("\n", "\r\n")}`],
    ["with CR", text.replaceAll("\n", "\r")],
    ["as UTF-16", Buffer.from(`\uFEFF${text}`, "utf16le")],
    ["in a mail with no-break spaces", `Grüße,\n${text.replaceAll(" ", "\u00A0")}\n-- \n`],
    ["quoted in a reply", text.replace(/^/gm, "> ")],
    ["twice in a thread", text + text.replace(/^/gm, ">> ")],
    ["joined into one line", text.replaceAll("\n", " ")],
    ["indented in a fence", `\`\`\`\n${text.replace(/^/gm, "    ")}\`\`\``],
  ])("is read %s", (_, file) => {
    const { endpoints, key } = access;
    expect(read(file)).toMatchObject({ cluster: "prod", endpoints, key, person: { name: "auditor", role: "viewer", issue: 2 } });
  });

  it.each([
    ["holds no certificate", "[cluster]"],
    ["f:1:3: this file is not text in UTF-8", Buffer.from(`Grüße,\n${text}`, "latin1")],
    ["the private key is missing", text.slice(0, -40)],
    ["the certificate of the CA is missing", access.certificate + access.key],
    ["cannot be read", text.split("\n").toSpliced(7, 1).join("\n")],
    ["signatures do not hold", renderAccess({ ...access, ca: otherCa })],
    ["not that of the certificate", renderAccess({ ...access, key: member.key })],
    ["no certificate of an operator or viewer", renderAccess({ ...access, ...member })],
    ["holds 2 private keys", text + member.key],
    ["not HOST:PORT", renderAccess({ ...access, endpoints: ["10.0.0.1"] })],
  ])("is refused: %s", (why, file) => {
    expect(() => read(file)).toThrow(why);
  });
});
