/** The users and passwords that a database's variables name. */
import type { Login } from "@aether/core/internal/storage/database/logins";
import type { Workplace } from "./engine.ts";
import { readAnswer } from "./program-output.ts";

export async function readUser(place: Workplace, { userVariables, defaultUser = "" }: Login): Promise<string> {
  for (const name of userVariables) {
    const user = await readVariable(place, name);
    if (user !== "") return user;
  }
  return defaultUser;
}

/** From NAME or the file NAME_FILE, as the official images read it. Empty if the service has neither. */
export async function readVariable({ environment, exec }: Workplace, name: string): Promise<string> {
  const file = environment[`${name}_FILE`];
  if (environment[name] || !file) return environment[name] ?? "";
  const { stdin, stdout, stderr, exited } = await exec(["head", "-c", "1024", "--", file]);
  stdin.end();
  stderr.resume();
  const [content, code] = await Promise.all([readAnswer(stdout), exited]);
  if (code !== 0) throw new Error(`cannot read the file that ${name}_FILE names`);
  return content.replace(/\n+$/, "");
}
