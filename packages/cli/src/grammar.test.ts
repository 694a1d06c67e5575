/** One grammar for all commands: docs/reference/cli/README.md, "Grammar". A list of exceptions here may shrink, and does not grow. */
import { describe, expect, it } from "vitest";
import { commands, domains, groups } from "./commands.ts";
import { listHeadings } from "./base/terminal/headings.ts";
import { nextWords, parseCommandLine } from "./base/terminal/parse.ts";

/** The operator's guide teaches these, as it spells them. */
const ofGuide = /^(?:deploy \w+|rollback|scale|alerts|thresholds(?: set)?|backup trigger)$/;
const followsGrammar = ({ path }: { readonly path: readonly string[] }): boolean => !ofGuide.test(path.join(" "));
const listed = commands.filter(({ hidden }) => hidden !== true);
const shown = listed.filter(followsGrammar);
const names = (some: readonly { readonly path: readonly string[] }[]) => some.map(({ path }) => path.join(" ")).toSorted();
const isPlural = (word = ""): boolean => /(?<!s|u|^chassi|^tl)s$/.test(word);

describe("the grammar", () => {
  it("has at most 51 words at the top, each under one heading", () => {
    const top = nextWords([], commands, groups);
    expect(top.filter((word) => !ofGuide.test(word)).length).toBeLessThanOrEqual(51);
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
    expect(names(groups.filter(followsGrammar).filter(({ path }) => isPlural(path.at(-1))))).toEqual([]);
    const parents = listed.flatMap(({ path }) => path.slice(1).map((_, at) => path.slice(0, at + 1).join(" ")));
    expect([...new Set(parents)].toSorted()).toEqual(names(groups));
  });

  it("lets only the guide's deploy take both a verb and an argument", () => {
    expect(names(shown.filter(({ path, args }) => args.length > 0 && names(groups).includes(path.join(" "))))).toEqual([
      "deploy",
    ]);
  });

  it("has one verb for one thing", () => {
    const others = /^(?:ls|get|describe|info|view|delete|del|rm|unset|drop|trigger|new|update|edit|put|abort)$/;
    // `show` describes a thing, and must never print a secret's value.
    expect(names(shown.filter(({ path }) => others.test(path.at(-1) ?? "")))).toEqual(["secret get"]);
    // Many things are shown by NOUN list. `rotate-keys` is a verb with its object, and `known-hosts` is ssh's file.
    const plural = shown.filter(({ path }) => path.length > 1 && isPlural(path.at(-1)) && path.at(-1) !== "logs");
    expect(names(plural)).toEqual(["cloud orphans", "fence levels", "network rotate-keys", "node known-hosts"]);
  });

  it("has one flag for one thing", () => {
    const others = /^(?:because|why|message|plan|preview|lines|last|tail|count|from|nodes|no-wait|confirm|config)$/;
    const found = shown.flatMap((command) =>
      command.flags.flatMap(({ name }) => (others.test(name) ? [`${command.path.join(" ")} --${name}`] : [])),
    );
    // The guide has `bootstrap --config` and `--nodes`. Elsewhere with --config, the argument is something else.
    // `events` has --limit too, which counts from the other end.
    // `diff` compares two moments, --from and --to, and lists nothing since one.
    expect(found.toSorted()).toEqual([
      "cluster bootstrap --config",
      "cluster destroy --config",
      "cluster host command --config",
      "cluster scale --nodes",
      "diff --from",
      "events --last",
      "node ssh --config",
    ]);
  });

  it("gives a common flag the same kind everywhere", () => {
    const kinds = { reason: "text", "dry-run": "switch", limit: "integer", timeout: "duration", detach: "switch", yes: "switch" };
    const expected: Readonly<Record<string, string>> = kinds;
    expect(
      names(shown.filter(({ flags }) => flags.some(({ name, kind }) => expected[name] !== undefined && expected[name] !== kind))),
    ).toEqual([]);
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
