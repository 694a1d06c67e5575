/** What the story asks of a scheduler. Both sides are driven by their own command, as a person would. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";

export const nodeNames = ["n1", "n2", "n3"] as const;

export interface Job {
  readonly name: string;
  readonly replicas: number;
  /** Run by `sh -c`, with the name of its node in `$NODE`. */
  readonly script: string;
}

export interface Side {
  /** Resolves when three nodes, each a server and a client, take work. */
  start(): Promise<void>;
  /** Creates or updates the job, and does not follow it. */
  submit(job: Job): Promise<void>;
  /** The fastest way that the side offers for many jobs. */
  submitAll(jobs: readonly Job[]): Promise<void>;
  list(): Promise<string>;
}

export const output = async (program: string, args: readonly string[], env: NodeJS.ProcessEnv): Promise<string> =>
  (await promisify(execFile)(program, args, { env, maxBuffer: 2 ** 26 })).stdout;
