import { describe, expect, it } from "vitest";
import { commands, groups } from "../../commands.ts";
import { globalFlags } from "./command.ts";
import { exit, Failure } from "./failure.ts";
import { renderHelp } from "./help.ts";
import { nextWords, parseCommandLine, parseDuration } from "./parse.ts";

const parse = (line: string) => parseCommandLine(line.split(" ").filter(Boolean), commands, groups);
const parsed = (line: string) => {
  const result = parse(line);
  if (result.kind !== "run") throw new Error(`${line} asks for help`);
  return result.call;
};
const failure = (line: string): Failure => {
  try {
    parse(line);
  } catch (error) {
    if (error instanceof Failure) return error;
    throw error;
  }
  throw new Error(`${line} was accepted`);
};

describe("a command line", () => {
  it("names a command by its words and finds its flags and arguments anywhere after them", () => {
    const call = parsed("node drain --reason disk n2 --detach");
    expect(call.command.path).toEqual(["node", "drain"]);
    expect([call.arg("node"), call.text("reason"), call.switched("detach")]).toEqual(["n2", "disk", true]);
  });

  it("takes the flags of every command before, between and after its words", () => {
    for (const line of ["-o json cluster status", "cluster -o json status", "cluster status --output=json"]) {
      expect(parsed(line).output).toBe("json");
    }
    expect(parsed("--context prod cluster status").text("context")).toBe("prod");
  });

  it("knows help and --version as other tools have taught them", () => {
    expect(parse("help")).toEqual({ kind: "help", path: [] });
    expect(parse("help node drain")).toEqual({ kind: "help", path: ["node", "drain"] });
    expect(parse("help help node")).toEqual({ kind: "help", path: ["node"] });
    expect(parsed("--version").command.path).toEqual(["version"]);
    for (const line of ["help nodee", "nodee --help"]) {
      expect(failure(line)).toMatchObject({ code: exit.usage, hint: "did you mean: aether node" });
    }
  });

  it("takes a value in the same word as its short flag, and -v for the version", () => {
    for (const line of ["cluster status -ojson", "-ojson cluster status", "cluster -o=json status"]) {
      expect(parsed(line).output).toBe("json");
    }
    expect(parsed("-v").command.path).toEqual(["version"]);
    expect(failure("cluster status -oxml").message).toContain("xml");
  });

  it("finds what a single word may have meant in any group", () => {
    expect(failure("status").hint).toBe("did you mean: aether cluster status");
    expect(failure("drain n2").hint).toBe("did you mean: aether node drain");
  });

  it("lets a group be a command as well", () => {
    const list = commands.find(({ path }) => path.join(" ") === "node list");
    if (list === undefined) throw new Error("there is no node list");
    const table = [...commands, { ...list, path: ["node"], args: [{ name: "name", about: "", optional: true }] }];
    const path = (line: string) => {
      const result = parseCommandLine(line.split(" "), table, groups);
      return result.kind === "run" ? result.call.command.path : result.kind;
    };
    expect(path("node")).toEqual(["node"]);
    expect(path("node -o json")).toEqual(["node"]);
    expect(path("node n2")).toEqual(["node"]);
    expect(path("node drain n2")).toEqual(["node", "drain"]);
    expect(renderHelp(["node"], table, groups)).toMatch(/^ {2}drain {2,}Take a node off duty/m);
  });

  it("takes negative numbers and what follows -- as arguments", () => {
    expect(parsed("setting set delta -5").arg("value")).toBe("-5");
    expect(parsed("setting set text -- --help").arg("value")).toBe("--help");
  });

  it.each([
    ["clutser status", 'aether has no command "clutser"', "did you mean: aether cluster"],
    ["cluster statsu", 'aether cluster has no command "statsu"', "did you mean: aether cluster status"],
    ["stop web", 'aether has no command "stop"', "aether workload stop"],
    ["logs web --tail=3", "aether logs has no flag --tail", "did you mean: --limit"],
    ["frobnicate", 'aether has no command "frobnicate"', "see: aether --help"],
    ["cluster", "aether cluster needs a command", "see: aether cluster --help"],
    ["events --folow", "aether events has no flag --folow", "did you mean: --follow"],
    ["cluster apply", "aether cluster apply needs FILE", "see: aether cluster apply --help"],
    ["cluster scale --members five", '--members "five": a whole number is expected', "--members 3"],
    ["cluster scale --members", "--members needs a value", "how many members"],
    ["cluster scale --members 3 --members 5", "--members is given twice", "see:"],
    ["cluster start --timeout soon", '--timeout "soon": a duration', "--timeout 30s"],
    ["cluster status -o xml", '"xml": one of table, wide, json is expected', "for example --output json"],
    ["setting show a -o wide", "aether setting show has no output wide", "it has: table, json"],
    ["node drain", "aether node drain needs NODE", "see: aether node drain --help"],
    ["node drain n1 n2", 'aether node drain takes NODE: what is "n2" for?', "see:"],
    ["node drain n1 --detach=yes", "--detach takes no value", "see:"],
    ["completion tcsh --bogus", "aether completion has no flag --bogus", ""],
  ])("refuses `%s` as a usage error that says what would be right", (line, message, hint) => {
    const refused = failure(line);
    expect(refused.code).toBe(exit.usage);
    expect(refused.message).toContain(message);
    expect(refused.hint).toContain(hint);
  });

  it.each([
    ["ls", "aether workload list"],
    ["list", "aether workload list"],
    ["get pods", "aether workload list"],
    ["vm list", "aether workload list"],
    ["workload rollback office before", "aether workload restore"],
    ["get nodes -o wide", "aether node list"],
    ["get svc", "aether service list"],
    ["describe node n1", "aether node show"],
    ["describe api", "aether workload show"],
    ["inspect api", "aether workload show"],
    ["delete api", "aether workload remove"],
    ["delete secret db", "aether secret remove"],
    ["up", "aether deploy"],
    ["compose up", "aether deploy"],
    ["down", "aether app remove"],
    ["compose down", "aether app remove"],
    ["console api", "aether exec"],
    ["ssh api", "aether exec"],
    ["edit api", "change its file"],
    ["secret cat db", "aether secret get NAME"],
    ["describe secret db", "aether secret get NAME"],
    ["workload ls", "aether workload list"],
    ["volume rm data", "aether volume remove"],
    ["artifact rm a", "aether artifact remove"],
    ["node ls", "aether node list"],
    ["nodes ls", "aether node list"],
    ["node status", "aether node show"],
    ["job stop api", "aether workload stop"],
    ["job run api.nomad", "aether run FILE"],
    ["rollout undo api", "aether app rollback"],
    ["rollout pause", "aether operation pause"],
    ["cordon n1", "aether node drain"],
    ["ui", "aether dashboard"],
    ["app logs shop", "aether logs "],
    ["app backup restore shop", "aether app restore"],
    ["volume backup restore db.0.data", "aether volume restore"],
    ["diff --since 1h", "--from"],
    ["workload list --all", "--removed"],
    ["app scale api --replicas 3", "--instances"],
    ["scale api --replicas=3", "--instances"],
    ["deploy -f blueprint.toml", "without a flag"],
    ["apply -f live", "without a flag"],
    ["cluster apply --config cluster.toml", "without a flag"],
    ["run -f web.toml", "without a flag"],
    ["fence lock a1 --because x", "--reason"],
    ["logs web --lines 5", "--limit"],
    ["events --from 3", "--from-index"],
  ])("leads from another tool's `%s` to the right command", (line, hint) => {
    expect(failure(line).hint).toContain(hint);
  });

  it.each([
    ["settings get a", "setting show"],
    ["apps", "app"],
    ["alerts ack disk", "alert ack"],
    ["deploy history shop", "app history"],
    ["deploy stauts shop", "deploy status"],
    ["app cancel shop", "deploy rollback"],
    ["alert threshold set cpu_warning 0.8", "thresholds set METRIC VALUE"],
    ["thresholds list", "alert threshold list"],
    ["entrance open a1", "ingress open"],
    ["tls list", "ingress tls list"],
    ["history node/n1", "cluster history"],
    ["audit verify", "cluster audit verify"],
    ["cp a web:b", "workload cp"],
    ["volume cancel 1f", "volume job cancel"],
    ["volume backups db.0.data", "volume backup"],
    ["artifact delete a", "artifact remove"],
  ])("leads from `%s` to `%s`", (line, meant) => {
    expect(failure(line).hint).toBe(`did you mean: aether ${meant}`);
  });

  it("lists first the commands of an ordinary week, and then every command under one heading", () => {
    const help = renderHelp([], commands, groups);
    const listed = [...help.matchAll(/^ {2}([a-z-]+) {2,}[A-Z]/gm)].map(([, word]) => word);
    const [, first = ""] = help.split("\n\n");
    expect(first).toMatch(/^Every week\n {2}aether deploy /);
    expect(first.split("\n")).toHaveLength(13);
    expect(listed.map(String).toSorted()).toEqual(nextWords([], commands, groups).toSorted());
  });

  it("leads from `aether backup` to the backups of data, before those of the cluster", () => {
    expect(parse("backup")).toEqual({ kind: "help", path: ["backup"] });
    expect(renderHelp(["backup"], commands, groups)).toMatch(
      /aether app backup list .*aether app restore .*aether backup list /s,
    );
  });

  it("asks for help with --help at every level, also where something else is missing", () => {
    expect(parse("")).toEqual({ kind: "help", path: [] });
    expect(parse("--help")).toEqual({ kind: "help", path: [] });
    expect(parse("cluster --help")).toEqual({ kind: "help", path: ["cluster"] });
    expect(parse("cluster bootstrap -h")).toEqual({ kind: "help", path: ["cluster", "bootstrap"] });
  });
});

describe("durations", () => {
  it("are read in their units, seconds without one", () => {
    expect(["500ms", "30s", "30", "1.5s", "5m", "1h", "1h30m", "1d"].map(parseDuration)).toEqual([
      500, 30_000, 30_000, 1_500, 300_000, 3_600_000, 5_400_000, 86_400_000,
    ]);
  });

  it("are refused when they are none, negative or longer than a day", () => {
    expect(["", "s", "-1s", "2d", "25h", "1e3"].map(parseDuration)).toEqual([null, null, null, null, null, null]);
  });
});

describe("the command table", () => {
  it("gives every command a summary, and an example that parses", () => {
    for (const command of commands.filter(({ hidden }) => hidden !== true)) {
      expect(command.summary).not.toMatch(/\.$/);
      expect(command.examples.length).toBeGreaterThan(0);
      for (const { line } of command.examples) {
        const first = line.replace(/^source <\(|\)$| \| source$/g, "").split(/ && | > /)[0] ?? "";
        const words = [...first.matchAll(/'([^']*)'|(\S+)/g)].map((match) => match[1] ?? match[2] ?? "").slice(1);
        expect(parseCommandLine(words, commands, groups)).toMatchObject({
          kind: "run",
          call: { command: { path: command.path } },
        });
      }
    }
  });

  it("names no path and no flag twice, and shadows no flag that all commands have", () => {
    expect(new Set(commands.map(({ path }) => path.join(" "))).size).toBe(commands.length);
    for (const { flags } of commands) {
      const names = [...flags, ...globalFlags].flatMap((flag) =>
        flag.short === undefined ? [flag.name] : [flag.name, flag.short],
      );
      expect(new Set(names).size).toBe(names.length);
    }
  });

  it("loads the code of every command", async () => {
    for (const command of commands) expect(await command.load()).toHaveProperty("run");
  });
});
