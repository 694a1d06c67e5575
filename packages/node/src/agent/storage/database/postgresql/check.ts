/** Starts restored data, and reads every row of every database. That also verifies the pages' checksums, where the data has them. */
import type { Engine, Stage } from "../engine.ts";
import { awaitEnd } from "../await-end.ts";
import { readAnswer } from "../program-output.ts";
import { explainEnd, startProgram } from "./programs.ts";
import { startSingleUser } from "./single-user.ts";

const listDatabasesSql = "select 'name:' || encode(convert_to(datname, 'UTF8'), 'hex') from pg_database where datallowconn";
/** The text of a row needs its large values too. Each commit gives the table's lock back, of which the server has only so many. */
const readTablesSql = [
  "do $$ declare found regclass; begin",
  "for found in select oid from pg_class where relpersistence = 'p' and relkind in ('r', 'm') and relispopulated loop",
  "execute format('select sum(length((each.*)::text)) from only %s each', found); commit;",
  "end loop; end $$",
].join(" ");

export const drill: NonNullable<Engine["drill"]> = {
  startProbe: (stage) => startProgram(stage, ["postgres", "--version"]),
  async check(stage) {
    const listed = await query(stage, "template1", listDatabasesSql);
    const names = Array.from(listed.matchAll(/"name:([0-9a-f]+)"/g), ([, hex = ""]) => Buffer.from(hex, "hex").toString());
    if (names.length === 0) throw new Error("PostgreSQL lists no database");
    for (const name of names) await query(stage, name, readTablesSql);
  },
};

async function query(stage: Stage, database: string, sql: string): Promise<string> {
  const execution = await startSingleUser(stage, database, sql);
  const [answer, ended] = await Promise.all([readAnswer(execution.stdout), awaitEnd(execution, stage.signal)]);
  if (ended.code !== 0) throw new Error(`PostgreSQL cannot read the database ${database}: ${explainEnd(ended)}`);
  return answer;
}
