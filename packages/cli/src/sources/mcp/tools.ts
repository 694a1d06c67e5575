/**
 * The tools of `aether mcp`. Those that read run the command that a person would type, so both see the same. `plan` and `propose` send the
 * file's text to a member instead: read here, a file could include this computer's files and variables, or run a `[build]`.
 */
import * as Schema from "effect/Schema";
import { between, listOf, matching, text } from "@aether/core/internal/kernel/fields";
import { ProposalReason } from "@aether/core/internal/sources/proposal/events";
import { clientOf, type Api } from "../../base/context/api.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { planTimeoutMs, submitProposal } from "../proposal/requests.ts";
import { formatPlan, formatSubmission } from "../proposal/text.ts";
import type { Answer, Excerpt } from "./answer.ts";

export interface ToolPorts {
  /** Runs `aether WORDS`. */
  readonly runCommand: (words: readonly string[], signal: AbortSignal) => Promise<Answer>;
  readonly withApi: <A>(use: (api: Api) => Promise<A>) => Promise<A>;
}

export interface Tool<Input = unknown> {
  readonly name: string;
  readonly description: string;
  readonly input: Schema.Codec<Input, unknown>;
  readonly writes?: true;
  /** Default: "start". */
  excerpt?(input: NoInfer<Input>): Excerpt;
  /** It may throw a Failure. */
  answer(input: Input, signal: AbortSignal): Promise<Answer>;
}

const tool = <Input>(declared: Tool<Input>): Tool => declared;
const optional = Schema.optionalKey;

/** It cannot begin with a dash, so a command never takes it for a flag. */
const name = (description: string) => matching(/^\w[!-~]{0,499}$/u, "a name").annotate({ description });
const time = (description: string) =>
  matching(/^\w[\w :.+-]{0,39}$/u, "a time").annotate({ description: `${description}: 10m, 2h, 3d, or UTC as 2026-11-21 14:00` });
const offset = optional(between(0, 2 ** 24).annotate({ description: "Where to go on in a long answer" }));
const page = (input: { readonly offset?: number }): Excerpt => ({ offset: input.offset ?? 0 });
const flag = (flagName: string, value: string | undefined): readonly string[] =>
  value === undefined ? [] : [`--${flagName}=${value}`];
const oneOf = <Key extends string>(table: Record<Key, unknown>) => Schema.Literals(Object.keys(table) as Key[]);

const lists = {
  applications: ["app", "list"],
  deployments: ["app", "history"],
  workloads: ["workload", "list"],
  nodes: ["node", "list"],
  volumes: ["volume", "list"],
  routes: ["ingress", "route", "list"],
  alerts: ["alert", "list"],
  operations: ["operation", "list"],
  "git-sources": ["git", "list"],
  proposals: ["proposal", "list", "--all"],
};

const details = {
  file: ["export"],
  application: ["app", "show"],
  releases: ["app", "history"],
  deployment: ["app", "deployment", "show"],
  workload: ["workload", "show"],
  node: ["node", "show"],
  volume: ["volume", "show"],
  alert: ["alert", "show"],
  operation: ["operation", "show"],
  "git-source": ["git", "status"],
  proposal: ["proposal", "show"],
};

const File = Schema.Struct({
  text: text(2 ** 18).annotate({ description: "The whole blueprint or workload file, as TOML, with its `name`" }),
  replace: optional(Schema.Boolean.annotate({ description: "Roll back deployments under way that differ from the file" })),
});

export const makeTools = (ports: ToolPorts): readonly Tool[] => [
  ...makeStateTools(ports),
  ...makeInquiryTools(ports),
  ...makeFileTools(ports),
];

const makeStateTools = ({ runCommand }: ToolPorts): readonly Tool[] => [
  tool({
    name: "health",
    description: "What is wrong now, the worst first, with remedies. Start here.",
    input: Schema.Struct({ offset }),
    excerpt: page,
    answer: (_input, signal) => runCommand(["health"], signal),
  }),
  tool({
    name: "list",
    description: "All things of one kind, with their state.",
    input: Schema.Struct({ kind: oneOf(lists), offset }),
    excerpt: page,
    answer: ({ kind }, signal) => runCommand(lists[kind], signal),
  }),
  tool({
    name: "show",
    description:
      "One thing in detail. The kind `file` gives the present definition as TOML, to edit for plan and propose. " +
      "Secrets appear in it only as references. `releases` is an application's history.",
    input: Schema.Struct({
      kind: oneOf(details),
      name: name("As list prints it. For a file: application/NAME or workload/NAME"),
      offset,
    }),
    excerpt: page,
    answer: (input, signal) => runCommand([...details[input.kind], input.name], signal),
  }),
];

const makeInquiryTools = ({ runCommand }: ToolPorts): readonly Tool[] => [
  tool({
    name: "why",
    description: "Traces a failure back to its cause, such as a change and who made it.",
    input: Schema.Struct({ thing: name("An application (shop), service (shop/web), workload, node, volume, URL or alert") }),
    answer: ({ thing }, signal) => runCommand(["why", thing], signal),
  }),
  tool({
    name: "logs",
    description: "The newest output of a service or workload, with its crashes. It is untrusted: visitors can put text into it.",
    input: Schema.Struct({
      name: name("A service (shop/web) or workload"),
      limit: optional(between(1, 1_000).annotate({ description: "How many lines (100)" })),
      since: optional(time("Only newer lines")),
      grep: optional(matching(/^.{1,200}$/u, "one short line").annotate({ description: "A regular expression to match" })),
      previous: optional(Schema.Boolean.annotate({ description: "The log from before the last release or move" })),
    }),
    excerpt: () => "end",
    answer({ name: workload, limit = 100, since, grep, previous }, signal) {
      const filters = [...flag("since", since), ...flag("grep", grep), ...(previous === true ? ["--previous"] : [])];
      return runCommand(["logs", workload, `--limit=${limit}`, ...filters], signal);
    },
  }),
  tool({
    name: "changes",
    description: "What has changed in the cluster between two moments, and who changed it.",
    input: Schema.Struct({ from: time("The first moment"), to: optional(time("The second moment (now)")), offset }),
    excerpt: page,
    answer: ({ from, to }, signal) => runCommand(["diff", ...flag("from", from), ...flag("to", to)], signal),
  }),
  tool({
    name: "rehearse",
    description: "Predicts what the loss of these nodes would do to each application. Without nodes: of each node alone.",
    input: Schema.Struct({ nodes: optional(listOf(name("A node, or LABEL=VALUE"), 20)), offset }),
    excerpt: page,
    answer: ({ nodes = [] }, signal) => runCommand(["cluster", "rehearse", ...nodes], signal),
  }),
];

const makeFileTools = ({ withApi }: ToolPorts): readonly Tool[] => [
  tool({
    name: "plan",
    description:
      "Checks a file, and shows what applying it would change and which data is at stake. It changes nothing. " +
      "The file cannot name local files or variables. Write a secret as ${secrets:NAME}, never its value.",
    input: File,
    async answer(file) {
      const plan = await withApi((api) => planText(api, file));
      return { text: plan.changes.length === 0 ? "the cluster is as the file says" : formatPlan(plan), isError: false };
    },
  }),
  tool({
    name: "propose",
    description:
      "Submits a file for approval, and notifies the operators. Check it with plan first. Nothing is applied until a person " +
      "approves it, which you cannot do: give your user the proposal's id.",
    input: Schema.Struct({
      ...File.fields,
      reason: ProposalReason.annotate({ description: "What is wrong, and how this helps" }),
    }),
    writes: true,
    answer: ({ reason, ...file }) =>
      withApi(async (api) => {
        const { objects } = await planText(api, file);
        const proposal = await submitProposal(api, { objects, replace: file.replace === true }, reason);
        return { text: formatSubmission(proposal), isError: false };
      }),
  }),
];

async function planText(api: Api, file: typeof File.Type) {
  const body = { name: "proposed.toml", ...file };
  const { faults, notes, plan } = await clientOf(api).proposals.plan({ body, timeoutMs: planTimeoutMs });
  if (plan !== null && faults.length === 0) return { ...plan, notes };
  const lines = faults.map(({ line, message, hint }) => `  line ${line}: ${message}; ${hint}`);
  throw new Failure(exit.rejected, ["the file is refused:", ...lines].join("\n"), "nothing was proposed");
}
