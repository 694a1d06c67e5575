/** One grammar for all commands: docs/reference/cli/README.md, "Grammar". A list of exceptions here may shrink, and does not grow. */
import { describe, expect, it } from "vitest";
import { commands, domains, groups } from "./commands.ts";
import { main } from "./main.ts";
import { listedFlags } from "./base/terminal/command.ts";
import { listHeadings } from "./base/terminal/headings.ts";
import { nextWords, parseCommandLine } from "./base/terminal/parse.ts";
import { processShell } from "./base/terminal/shell.ts";

const shown = commands.filter(({ hidden }) => hidden !== true);
const names = (some: readonly { readonly path: readonly string[] }[]) => some.map(({ path }) => path.join(" ")).toSorted();
const isPlural = (word = ""): boolean => /(?<!s|u|^chassi|^tl)s$/.test(word);

describe("the grammar", () => {
  it("has at most 50 words at the top, each under one heading", () => {
    const top = nextWords([], commands, groups);
    expect(top.length).toBeLessThanOrEqual(50);
    expect(
      listHeadings(commands, groups)
        .flatMap(([, words]) => words)
        .toSorted(),
    ).toEqual(top.toSorted());
  });

  it("has a domain that completes each kind of name", () => {
    const known = ["file", "thing", ...domains.flatMap(({ completion }) => completion?.kinds ?? [])];
    const asked = commands.flatMap(({ args, flags }) => [...args, ...flags]).map(({ completion }) => completion);
    expect(asked.filter((kind) => typeof kind === "string" && !known.includes(kind))).toEqual([]);
  });

  it("names groups in the singular, and declares each", () => {
    expect(names(groups.filter(({ path }) => isPlural(path.at(-1))))).toEqual([]);
    const parents = shown.flatMap(({ path }) => path.slice(1).map((_, at) => path.slice(0, at + 1).join(" ")));
    expect([...new Set(parents)].toSorted()).toEqual(names(groups));
  });

  it("lets no word be both a verb and an argument", () => {
    expect(names(shown.filter(({ path, args }) => args.length > 0 && names(groups).includes(path.join(" "))))).toEqual([]);
  });

  it("has one verb for one thing", () => {
    const others = /^(?:ls|get|describe|info|view|delete|del|rm|unset|drop|trigger|new|update|edit|put|abort)$/;
    expect(names(shown.filter(({ path }) => others.test(path.at(-1) ?? "")))).toEqual([]);
    // Many things are shown by NOUN list. `close-ports` and `rotate-keys` are verbs with their objects, and `known-hosts` is ssh's file.
    const plural = shown.filter(({ path }) => path.length > 1 && isPlural(path.at(-1)) && path.at(-1) !== "logs");
    expect(names(plural)).toEqual([
      "cloud orphans",
      "cluster close-ports",
      "fence levels",
      "network rotate-keys",
      "node known-hosts",
    ]);
  });

  it("has one flag for one thing", () => {
    const others = /^(?:because|why|message|plan|preview|lines|last|tail|count|from|nodes|no-wait|confirm|config)$/;
    const found = shown.flatMap((command) =>
      listedFlags(command).flatMap(({ name }) => (others.test(name) ? [`${command.path.join(" ")} --${name}`] : [])),
    );
    // With --config, the argument is something else. `events` has --limit too, which counts from the other end.
    // `diff` compares two moments, --from and --to, and lists nothing since one.
    expect(found.toSorted()).toEqual([
      "cluster destroy --config",
      "cluster host command --config",
      "diff --from",
      "events --last",
      "node ssh --config",
    ]);
  });

  it("gives a common flag the same kind everywhere", () => {
    const kinds = { reason: "text", "dry-run": "switch", limit: "integer", timeout: "duration", detach: "switch", yes: "switch" };
    const expected: Readonly<Record<string, string>> = kinds;
    expect(names(shown.filter(({ flags }) => flags.some(({ name, kind }) => (expected[name] ?? kind) !== kind)))).toEqual([]);
  });

  it.each(["--yes", "-y"])("lets every command take %s", (yes) => {
    for (const { path, args, flags } of commands) {
      const required = flags.filter((flag) => flag.required === true);
      const values = required.map(({ name, completion }) => `--${name}=${Array.isArray(completion) ? completion[0] : 3}`);
      const parsed = parseCommandLine([...path, yes, ...values, ...args.map(() => "a")], commands, groups);
      expect(parsed.kind === "run" && parsed.call.switched("yes"), path.join(" ")).toBe(true);
    }
    expect(() => parseCommandLine(["exec", "web", "apt", "install", yes], commands, groups)).toThrow("has no flag");
  });

  it("asks before it removes, revokes or destroys, except where a release did not: scripts would hang", () => {
    const silent = shown.filter(
      ({ path, flags }) => /^(?:remove|revoke|destroy)$/.test(path.at(-1) ?? "") && !flags.some(({ name }) => name === "yes"),
    );
    expect(names(silent).join(", ")).toBe(
      "agent token revoke, alert receiver remove, alert rule remove, alert silence remove, alert threshold remove, artifact remove, " +
        "cluster otlp remove, dashboard session revoke, image token revoke, machine chassis remove, machine chassis vlan remove, " +
        "operator revoke, secret store remove, service feed remove, setting remove",
    );
  });
});

describe("backups and snapshots", () => {
  const following = ["detach", "timeout"];
  const flagsOf = (line: string) => shown.find(({ path }) => path.join(" ") === line)?.flags.map(({ name }) => name);

  function expectVerbs(group: string, flagsByVerb: Readonly<Record<string, readonly string[]>>): void {
    expect(nextWords(group.split(" "), commands, groups)).toEqual(Object.keys(flagsByVerb));
    for (const [verb, flags] of Object.entries(flagsByVerb))
      expect(flagsOf(`${group} ${verb}`), verb).toEqual(expect.arrayContaining([...flags]));
  }

  it.each(["volume", "workload", "app"])("%s has the common verbs and flags of backups", (noun) => {
    expectVerbs(`${noun} backup`, {
      create: following,
      list: ["refresh", "timeout"],
      show: ["backup", "at", "timeout"],
      verify: following,
    });
    expect(flagsOf(`${noun} restore`)).toEqual(expect.arrayContaining(["backup", "at", "undo", "yes", ...following]));
  });

  it.each(["volume", "workload", "app"])("%s has the common verbs and flags of snapshots", (noun) => {
    expectVerbs(`${noun} snapshot`, { create: ["name", ...following], list: [], remove: ["yes", ...following] });
    expect(flagsOf(`${noun} restore`)).toContain("snapshot");
  });
});

describe("an old spelling", () => {
  async function aether(line: string): Promise<string> {
    let printed = "";
    const print = (text: string): void => void (printed += text);
    await main(line.split(" "), { ...processShell(true), out: print, err: print });
    return printed;
  }
  const parse = (line: string) => {
    const parsed = parseCommandLine(line.split(" "), commands, groups);
    if (parsed.kind !== "run") throw new Error(`${line} asks for help`);
    return parsed.call;
  };

  it("belongs to one command", () => {
    const all = commands.flatMap(({ path, aliases = [] }) => [path, ...aliases].map((each) => each.join(" ")));
    expect(new Set(all).size).toBe(all.length);
  });

  it.each([
    ["settings get", "setting show"],
    ["alerts", "alert"],
    ["tls", "ingress tls"],
    ["volume verify", "volume backup verify"],
    ["deploy rollback", "app cancel"],
    ["history", "cluster history"],
    ["chassis vlan", "machine chassis vlan"],
  ])("has help that names the new one: %s", async (old, now) => {
    const [first, , ...rest] = (await aether(`${old} --help`)).split("\n");
    expect(first).toContain(`aether ${old} is now: aether ${now}.`);
    expect(rest.join("\n")).toBe(await aether(`${now} --help`));
  });

  it("is absent from help", async () => {
    expect(await aether("--help")).not.toMatch(/^ {2}(?:settings|apps|entrance) /m);
    expect(await aether("fence --help")).toMatch(/^Prove that/);
    expect(await aether("fence confirm --help")).not.toMatch(/^ +--because/m);
    expect(await aether("cluster apply --help")).toContain("aether cluster apply FILE [--dry-run]");
  });

  it("may be mixed with new ones, but gives no value twice", () => {
    expect(parse("settings show a").command.path).toEqual(["setting", "show"]);
    expect(parse("network list").command.path).toEqual(["fleet", "network", "list"]);
    expect(parse("network show lan").command.path).toEqual(["fleet", "network", "show"]);
    expect(parse("fence start box7 --because=x").text("reason")).toBe("x");
    expect(parse("fence start --held batch --because x").args).toEqual({});
    expect(parse("fence start --reason x").args).toEqual({});
    expect(parse("apply -f a b c").texts("file")).toEqual(["a", "b", "c"]);
    expect(parse("cluster bootstrap a.toml").text("config")).toBe("a.toml");
    expect(() => parse("fence lock a --because x --reason y")).toThrow("--reason is given twice");
    expect(() => parse("cluster apply a --config b")).toThrow("FILE is given twice");
  });
});
