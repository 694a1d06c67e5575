import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { MemberAnswer, SettingAnswer, SettingsAnswer } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { currentClient, writeMany } from "../../testing/many-settings.ts";
import { Operator } from "../../testing/operator.ts";

const toml = '[cluster]\nname = "{name}"\nsize = 1\n\n[cloud]\nprovider = "local"\n\n[backup]\nenabled = false\n';
const keysOf = ({ settings }: SettingsAnswer): readonly string[] => settings.map(({ key }) => key);

describe("settings of any text and size", { timeout: 120_000 }, () => {
  const operator = new Operator("settings", toml);
  beforeAll(async () => expectExit(await operator.bootstrap(), exit.done), 120_000);
  afterAll(() => operator.dispose());

  /** As any HTTP client would, with the body's text as it is. */
  async function http<A>(method: string, path: string, body = ""): Promise<A> {
    const { endpoints, tls } = await currentClient(operator.home);
    const headers = { "content-type": "application/json" };
    const [message] = await once(
      request(`https://${endpoints[0]}${path}`, { ...tls, method, headers, agent: false }).end(body),
      "response",
    );
    return (await json(message as IncomingMessage)) as A;
  }
  const valueOf = async (key: string): Promise<unknown> =>
    (await http<SettingAnswer>("GET", `/v1/settings/${encodeURIComponent(key)}`)).value;

  it("the command keeps a number as text that would be altered, and says so", async () => {
    const { stderr } = await operator.run("setting", "set", "release", '{"a":[7e12345,9007199254740993,1.10,1.5]}');
    expect(stderr).toBe("note: 7e12345 is kept as text: as a number it would become null\n");
    expect(await valueOf("release")).toEqual({ a: ["7e12345", "9007199254740993", "1.10", 1.5] });
    await operator.run("setting", "set", "cpu_warning", "0.80");
    expect(await valueOf("cpu_warning")).toBe(0.8);
  });

  it.each(["7e12345", "9007199254740993", "1.10", '{"a":[1e999]}', '{"a":[1e-999]}'])("the API refuses %s", async (value) => {
    expect(await http("PUT", "/v1/settings/n", `{"value":${value}}`)).toMatchObject({ reason: "invalid" });
    expect(await http("POST", "/v1/commands", `{"type":"SetSetting","id":"n","value":${value}}`)).toMatchObject({
      reason: "invalid",
    });
    expect(await valueOf("n")).toBeUndefined();
  });

  it("what is no key is refused with the rule", async () => {
    for (const key of ["../nodes", "", "k".repeat(300)]) {
      const { code, stdout, stderr } = await operator.run("setting", "show", key);
      expect([code, stdout]).toEqual([exit.usage, ""]);
      expect(stderr).toContain("a key has 1 to 128");
    }
    expect(await http("PUT", `/v1/settings/${"k".repeat(300)}`, '{"value":1}')).toMatchObject({ reason: "invalid" });
  });

  it.each(["a/../../nodes", "k/".repeat(64)])("%s is a key like any other", async (key) => {
    await operator.run("setting", "set", key, "1");
    expect(await operator.json("setting", "show", key)).toMatchObject({ key, value: 1 });
    expect(await operator.json("cluster", "history", `setting/${key}`)).toMatchObject({ events: [{ id: key }] });
    expect(await operator.json("setting", "remove", key)).toMatchObject({ key, changed: true });
  });

  it("a file is read as Windows saves it", async () => {
    const file = join(operator.folder, "value.json");
    writeFileSync(file, '\uFEFF{"city":\r\n"Köln"}\r\n', "utf16le");
    await operator.run("setting", "set", "file", `@${file}`);
    expect(await valueOf("file")).toEqual({ city: "Köln" });
    await operator.run("setting", "set", "file", `@${file}`, "--string");
    expect(await valueOf("file")).toBe('{"city":\r\n"Köln"}');
    writeFileSync(file, '// exported\n{"a": 1}\n');
    expect((await operator.run("setting", "set", "file", `@${file}`)).stderr).toContain("not valid JSON");
  });

  it("40 MB are listed by a command with a smaller heap, completed, and answered whole", async () => {
    const before = await http<MemberAnswer>("GET", "/v1/member");
    await writeMany(operator.home, 1_200, "large", { bytes: 34_000 });
    const after = await http<MemberAnswer>("GET", "/v1/member");
    expect((after.usage?.readBytes ?? 0) - (before.usage?.readBytes ?? 0)).toBeGreaterThan(40e6);
    const whole = await http<SettingsAnswer>("GET", "/v1/settings");
    expect(Object.keys(whole)).toEqual(["index", "settings"]);
    expect(keysOf(whole).filter((key) => key.startsWith("many."))).toEqual(
      Array.from({ length: 1_200 }, (_, at) => `many.${at}`).toSorted(),
    );
    // V8 gives up when the young generation would not fit into the old one, however little of it is alive.
    const small = { NODE_OPTIONS: "--max-old-space-size=28 --max-semi-space-size=2" };
    const listed = await operator.begin(["setting", "list", "-o", "json"], small).ended;
    expect((JSON.parse(listed.stdout) as SettingsAnswer).settings).toEqual(whole.settings);
    const tabled = await operator.begin(["setting", "list"], small).ended;
    expect(tabled.stderr).toBe("");
    const table = tabled.stdout.trimEnd().split("\n");
    expect(table.map((line) => line.split(" ")[0])).toEqual(["KEY", ...keysOf(whole)]);
    expect(table.filter((line) => line.length > 80)).toEqual([]);
    expect(keysOf(await operator.json("alert", "threshold", "list"))).toHaveLength(6);
    expect((await operator.run("__complete", "setting", "--", "many.999")).stdout).toBe("many.999\n");
  });

  it("pages follow each other", async () => {
    const page = (after: string) => http<SettingsAnswer>("GET", `/v1/settings?prefix=cpu_&limit=1&after=${after}`);
    expect(await page("")).toMatchObject({ settings: [{ key: "cpu_critical" }], next: "cpu_critical" });
    expect((await operator.run("setting", "list", "--prefix", "cpu_", "--limit", "1")).stderr).toContain("--after cpu_critical");
    const last = await page("cpu_critical");
    expect([keysOf(last), last.next]).toEqual([["cpu_warning"], undefined]);
  });
});
