import { X509Certificate } from "node:crypto";
import { cpSync, globSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startProvider, type RealProvider } from "@aether/node/internal/identity/login/testing/real-provider";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Operator, type Ended } from "../../testing/operator.ts";
import { withApi } from "../../testing/with-api.ts";
import { askMembers } from "./members.ts";

const saying = (text: string): string => expect.stringContaining(text) as string;
const again = { code: exit.failed, stderr: saying("run aether login") };
const done = { code: exit.done };
const person = (email: string, ...groups: string[]) => ({ email, email_verified: true, groups });

describe("people who log in at oidc-provider", { timeout: 120_000 }, () => {
  const admin = new Operator("sso", '[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[raft]\ntick_ms = 25\n');
  let provider: RealProvider;
  let line: string[];
  const home = (computer: string): string => join(admin.folder, computer);
  const beginAt = (computer: string, words: readonly string[]) => admin.begin(words, { AETHER_HOME: home(computer) });
  const at = (computer: string, ...words: string[]) => beginAt(computer, words).ended;
  const settings = (...more: string[]): string[] =>
    ["operator", "oidc", "set", "--issuer", provider.issuer, "--client-id", "aether", "--grant", "operator=platform"].concat(
      more,
    );
  const ca = ["--ca", join(admin.folder, "provider.pem")];

  async function logIn(computer: string, subject: string | null, ...words: string[]): Promise<Ended & { page: string }> {
    const running = beginAt(computer, ["login", ...words]);
    await running.sees("https://");
    const page = await provider.browse(/https:\S+/.exec(running.stderr())?.[0] ?? "", subject);
    return { ...(await running.ended), page };
  }

  beforeAll(async () => {
    provider = await startProvider({
      ann: person("Ann.Müller@example.org", "platform"),
      bob: person("bob@example.org", "cn=shop,dc=example"),
      eve: person("eve@example.org", "guests"),
    });
    writeFileSync(join(admin.folder, "provider.pem"), `\uFEFF${provider.ca.replaceAll("\n", "\r\n")}`, "utf16le");
    expect(await admin.bootstrap()).toMatchObject(done);
    await admin.json("tenant", "set", "shop");
  }, 300_000);
  afterAll(async () => {
    provider.close();
    await admin.dispose();
  });

  it("get one line from an operator, once the provider passes the check", async () => {
    expect(await admin.run(...settings())).toMatchObject({ code: exit.rejected, stderr: saying("--ca FILE") });
    const scopes = async () => /^scopes +(.*)/m.exec((await admin.run("operator", "oidc", "show")).stdout)?.[1];
    // As Entra ID, which refuses a login that asks for the scope groups.
    provider.restart({ claims: { email: ["email", "email_verified"], profile: ["groups"] } });
    expect([await admin.run(...settings(...ca)), await scopes()]).toMatchObject([done, "email profile"]);
    provider.restart();
    const { command } = await admin.json<{ command: string }>(...settings(...ca, "--grant", "viewer@shop=cn=shop,dc=example"));
    line = command.split(" ").slice(2);
    expect((await admin.run("operator", "oidc", "show")).stdout).toMatch(/^scopes +email profile groups$/m);
    expect((await admin.run("operator", "oidc", "show")).stdout).toContain(command);
    expect(await admin.run("tenant", "remove", "shop", "--yes")).toMatchObject({ stderr: saying("remove its grants") });
  });

  it("send nothing to a cluster with another pin", async () => {
    const foreign = await at("laptop", "login", ...line.slice(0, -1), "0".repeat(32));
    expect(foreign).toMatchObject({ code: exit.rejected, stderr: saying("no member of the cluster with this pin") });
  });

  it("work for 12 hours on two computers, by browser and by device code, under a name that the log shows", async () => {
    const both = await Promise.all([logIn("laptop", "ann", ...line, "--browser"), logIn("server", "ann", ...line)]);
    expect(both).toMatchObject([
      { ...done, page: saying("You are logged in") },
      { ...done, stderr: saying("confirm the code") },
    ]);
    const { validToDate } = new X509Certificate(readFileSync(join(home("laptop"), "contexts/sso/certificate.pem")));
    expect(Math.ceil((validToDate.getTime() - Date.now()) / 3_600_000)).toBe(12);
    expect(statSync(join(home("laptop"), "contexts/sso/key.pem")).mode & 0o777).toBe(0o600);
    expect(await at("laptop", "setting", "set", "greeting", "1")).toMatchObject(done);
    const [history, list, status, revoked] = await Promise.all([
      at("server", "cluster", "history", "setting/greeting"),
      at("server", "operator", "list"),
      at("laptop", "cluster", "status"),
      at("laptop", "operator", "revoke", "admin"),
    ]);
    expect(history.stdout).toMatch(/operator:ann\.muller\+[0-9a-f]{10}\s/);
    expect(list.stdout.match(/Ann\.Müller@example\.org/g)).toHaveLength(2);
    expect(status.stdout).toMatch(/^(?![^]*the certificate of)cluster sso/);
    expect(revoked).toMatchObject({ stderr: saying("the last operator") });
  });

  it("can neither renew their certificate nor issue another", async () => {
    await expect(withApi(home("laptop"), (api) => api.call("POST", "/v1/certificate/renew"))).rejects.toThrow("never");
    const added = await at("laptop", "operator", "add", "ann", "--file", home("ann.pem"));
    expect(added).toMatchObject({ code: exit.rejected, stderr: saying("may not issue access files") });
  });

  it("are confined to the tenant of their group, and refused without one or when they cancel", async () => {
    const [bob, eve, nobody] = await Promise.all(
      ["bob", "eve", null].map((subject) => logIn(subject ?? "nobody", subject, ...line, "--browser")),
    );
    expect(bob?.stdout).toMatch(/as viewer bob\+[0-9a-f]{10}@shop /);
    expect(await at("bob", "workload", "list")).toMatchObject(done);
    expect(await at("bob", "setting", "list")).toMatchObject({ stderr: saying("tenant shop may not") });
    expect(eve).toMatchObject({ code: exit.rejected, stderr: saying('groups seen: "guests"'), page: saying("failed") });
    expect(nobody).toMatchObject({ code: exit.failed, stderr: saying("access_denied") });
  });

  it("log out of one computer, which ends copies of its key too, and log in again without the line", async () => {
    cpSync(home("laptop"), home("copy"), { recursive: true });
    expect(await at("laptop", "operator", "logout")).toMatchObject({ ...done, stderr: "" });
    expect(await at("laptop", "setting", "list")).toMatchObject(again);
    cpSync(home("copy"), home("laptop"), { recursive: true });
    expect(await at("laptop", "setting", "list")).toMatchObject({ ...again, stderr: saying("has ended") });
    expect(await at("server", "setting", "list")).toMatchObject(done);
    expect(await logIn("laptop", "ann", "--browser")).toMatchObject(done);
  });

  it("are revoked on all computers by their account's name", async () => {
    expect(await admin.run("operator", "revoke", "eve@example.org")).toMatchObject({ code: exit.notFound });
    expect(await admin.run("operator", "revoke", "ann.müller@example.org")).toMatchObject(done);
    expect(await Promise.all(["laptop", "server"].map((one) => at(one, "setting", "list")))).toMatchObject([again, again]);
  });

  it("keep a login from the overlap of a rotation, and replace an earlier one without the new line", async () => {
    const rotate = ["cluster", "rotate-secret", "--yes"];
    await Promise.all([
      logIn("laptop", "ann", "--browser"),
      admin.json("operator", "add", "absent", "--file", home("absent.pem")),
    ]);
    const [refused, bare] = await Promise.all([at("laptop", ...rotate), at("laptop", ...rotate, "--overlap", "7")]);
    expect([refused, bare]).toMatchObject([
      { stderr: saying("may not rotate") },
      { code: exit.usage, stderr: saying("with a unit") },
    ]);
    expect([refused.stderr.includes("is kept"), globSync(join(home("laptop"), "secrets/sso/*"))]).toEqual([false, []]);
    const rotation = admin.begin(rotate);
    await rotation.sees("step 2 of 4");
    const during = await Promise.all([at("laptop", "setting", "list"), logIn("server", "ann", ...line, "--browser")]);
    expect(during).toMatchObject([done, done]);
    await admin.json("operator", "revoke", "absent");
    expect(await rotation.ended).toMatchObject(done);
    const after = await Promise.all(["server", "laptop"].map((one) => at(one, "setting", "list")));
    expect(after).toMatchObject([done, { stderr: saying("run aether login") }]);
    expect(await logIn("laptop", "ann", "--browser")).toMatchObject(done);
    expect(await at("laptop", "setting", "list")).toMatchObject(done);
    line = (await admin.json<{ command: string }>("operator", "oidc", "show")).command.split(" ").slice(2);
  });

  it("log in while a member is dead, and lose an open stream when the login expires", async () => {
    const { members } = await admin.json<{ members: { name: string; address: string; role: string }[] }>("cluster", "status");
    const follower = members.find(({ role }) => role === "follower");
    await admin.killMember(follower?.name ?? "a follower");
    let stream: Ended | undefined;
    // On a busy machine the login can be over before the stream has opened.
    for (let seconds = 5; seconds <= 40 && stream?.stdout.includes("LoggedIn") !== true; seconds *= 2) {
      const set = await admin.json(...settings(...ca, "--lifetime", `${seconds}s`));
      if (stream === undefined) expect(set).toMatchObject({ ended: 1 });
      expect(await logIn("laptop", "ann", follower?.address ?? "", ...line, "--browser")).toMatchObject(done);
      stream = await at("laptop", "events", "--follow", "--from-index", "1");
    }
    line = line.filter((word) => word !== follower?.address);
    expect(stream).toMatchObject({ ...again, stdout: saying("LoggedIn") });
    expect(await at("laptop", "setting", "list")).toMatchObject({ ...again, stderr: saying("expired") });
  });

  it("are refused when a request is malformed, too large or one of too many", async () => {
    const ask = askMembers(line.slice(0, 1), line.slice(-1));
    const send = (publicKey: string) => ask("certificate", { publicKey, proof: { deviceCode: "" } }).catch(String);
    expect([await send("none"), await send("x".repeat(20_000))]).toEqual([saying("P-256"), saying("Content-Length")]);
    const answers = await Promise.all(Array.from({ length: 100 }, () => send("none")));
    expect(answers).toContainEqual(saying("too many"));
  });
});
