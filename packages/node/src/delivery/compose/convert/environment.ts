/** A service's variables. */
import { entriesOf, itemsOf } from "../read/tree.ts";
import { unlessEmpty, type Conversion, type Table, type Take } from "./conversion.ts";
import { hideInVariable } from "./hidden-values.ts";

/** The lines of its env files are in `environment` already. */
export function convertEnvironment(c: Conversion, take: Take, service: string): Table {
  for (const entry of itemsOf(take("env_file"))) for (const key of ["path", "required", "format"]) c.open(entry, "env_file")(key);
  const given = [...entriesOf(take("environment"))].filter(([, node]) => node.value !== null);
  return {
    environment: unlessEmpty(Object.fromEntries(given.map(([name, node]) => [name, hideInVariable(c, service, name, node)]))),
  };
}
