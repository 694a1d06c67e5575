import { parsePerson } from "../pki/person.ts";
import type { Run } from "../terminal/command.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { printResult } from "../terminal/result.ts";
import { homePath } from "../terminal/text-file.ts";
import { importHint, writeAccess } from "./access-file.ts";
import { resolveContext } from "./connection.ts";
import { readCredentials } from "./credentials.ts";

/** `aether context export`. */
export const run: Run = async (call, shell) => {
  const context = await resolveContext(call, shell);
  const credentials = await readCredentials(context);
  const person = parsePerson(credentials.certificate);
  if (person === null)
    throw new Failure(
      exit.rejected,
      `${context.certificate} is not a person's certificate`,
      "issue one: aether operator add NAME",
    );
  const { name, role, until } = person;
  const file = homePath(call.text("file") ?? `${name}-${context.cluster.name}.pem`);
  await writeAccess(file, shell, () => Promise.resolve({ ...credentials, endpoints: context.endpoints }));
  if (file !== "-")
    printResult(call, shell, { name, role, until, file }, `wrote ${file} for ${role} ${name}\n${importHint(file)}`);
  return exit.done;
};
