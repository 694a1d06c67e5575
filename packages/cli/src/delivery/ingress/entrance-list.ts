import { withConnection } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { entranceTable, noEntrance, readEntrances, warnOf } from "./entrances.ts";

/** `aether ingress list`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const found = await readEntrances(api);
    printResult(call, shell, found, found.entrances.length === 0 ? noEntrance : entranceTable(found.entrances, call, shell));
    warnOf(found.entrances, shell);
    return exit.done;
  });
