/** The operator's shell. It keeps all that is typed as a script, which runs again in a copy of its folder. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Ended, Operator, Running } from "../../../testing/operator.ts";
import { Fault } from "./fault.ts";
import type { Credentials } from "./http.ts";

export type Environment = Readonly<Record<string, string>>;

export interface Command {
  /** Without `aether`. It is split at spaces, and may use `$VARIABLE`. */
  readonly line: string;
  /** The exit code that the operator expects. Default: 0. */
  readonly code?: number;
  /** Keeps a field of the command's JSON in a variable of the shell. */
  readonly keep?: { readonly field: string; readonly variable: string };
  /** For this command only, such as the home of another person. */
  readonly environment?: Environment;
}

export class Terminal {
  readonly folder: string;
  readonly script: string[] = [];
  /** The commands with their times and their output. */
  readonly transcript: string[] = [];
  readonly variables = new Map<string, string>();
  readonly #operator: Operator;
  readonly #running = new Set<Running>();
  #isClosed = false;

  constructor(operator: Operator) {
    this.#operator = operator;
    this.folder = join(operator.folder, "files");
    mkdirSync(this.folder);
  }

  /** The operator's certificate. */
  get credentials(): Credentials {
    const pki = join(this.#operator.clusterFolder, "pki");
    return { ca: join(pki, "ca.pem"), cert: join(pki, "operator.pem"), key: join(pki, "operator.key") };
  }

  /** Returns the name. */
  writeFile(name: string, text: string): string {
    writeFileSync(join(this.folder, name), text);
    return name;
  }

  setEnvironment(name: string, value: string): void {
    this.record(`export ${name}='${value}'`);
    this.#operator.env[name] = value;
  }

  /** As on a new computer. */
  removeHome(): void {
    this.record('rm -r "$AETHER_HOME"');
    rmSync(this.#operator.home, { recursive: true });
  }

  /** Adds a line to the script, for something that is not done with `aether`. */
  record(line: string): void {
    this.script.push(line);
    this.transcript.push(line);
  }

  /** `wrap` puts the script's line into its place, such as the background. */
  begin({ line, keep, environment = {} }: Command, wrap = (typed: string) => typed): Running {
    const whole = keep === undefined ? line : `${line} -o json`;
    const typed = keep === undefined ? `aether ${whole}` : `aether ${whole} >${keep.variable}.json`;
    const assignments = Object.entries(environment).map(([name, value]) => `${name}='${value}' `);
    this.script.push(assignments.join("") + wrap(typed));
    const startedAt = new Date();
    const running = this.#spawn(whole, environment);
    void running.ended.then(({ code, signal, stdout, stderr }) => {
      const summary = `${startedAt.toISOString()}, ${Date.now() - startedAt.getTime()} ms, exit ${code ?? signal}`;
      this.transcript.push(`$ aether ${whole}  # ${summary}\n${stderr}${keep === undefined ? stdout : ""}`);
    });
    return running;
  }

  /** Throws unless the command has ended as expected. */
  accept(command: Command, ended: Ended): void {
    if (!hasSucceeded(command, ended)) throw describeFailure(command.line, ended);
    if (command.keep === undefined) return;
    const { field, variable } = command.keep;
    this.variables.set(variable, String((JSON.parse(ended.stdout) as Record<string, unknown>)[field]));
    this.script.push(`${variable}=$(jq -r .${field} ${variable}.json)`);
  }

  async run(command: Command): Promise<void> {
    this.accept(command, await this.begin(command).ended);
  }

  /** For commands that change nothing. They stay out of the script. */
  read(line: string, environment: Environment = {}): Promise<Ended> {
    return this.#spawn(line, environment).ended;
  }

  async readJson<Shape>(line: string, environment?: Environment): Promise<Shape> {
    const ended = await this.read(`${line} -o json`, environment);
    if (ended.stdout === "") throw describeFailure(line, ended);
    return JSON.parse(ended.stdout) as Shape;
  }

  /** For a client that starts the command itself. */
  describeProcess(line: string, environment: Environment): { command: string; args: string[]; env: Environment } {
    const { node, command, folder } = this.#operator;
    return { command: node, args: [command, ...line.split(" ")], env: { HOME: folder, ...environment } };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const running of this.#running) running.process.kill("SIGINT");
    await Promise.all([...this.#running].map(({ ended }) => ended));
  }

  #spawn(line: string, environment: Environment): Running {
    if (this.#isClosed) throw new Error("the terminal is closed");
    const expanded = line.replaceAll(/\$(\w+)/g, (_, variable: string) => this.variables.get(variable) ?? "unknown");
    const running = this.#operator.begin(expanded.split(" "), { COLUMNS: "200", ...environment }, this.folder);
    this.#running.add(running);
    void running.ended.then(() => this.#running.delete(running));
    return running;
  }
}

export const hasSucceeded = ({ code = 0 }: Command, ended: Ended): boolean => ended.code === code;

function describeFailure(line: string, { code, stdout, stderr }: Ended): Fault {
  const verb = line.split(" ").slice(0, 2).join(" ");
  const detail = `$ aether ${line}\n${stdout}${stderr}`;
  if (code === null) return new Fault(`${verb} hangs`, detail);
  const [, error = `exit code ${code}`] = /(?:^error: |"message": ?")(.*)/m.exec(stderr) ?? [];
  return new Fault(`${verb}: ${error}`, detail);
}
