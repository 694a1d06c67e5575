/**
 * Chooses the unit tests for a change. Through the registry, most tests import every rule, so imports alone would choose most of them.
 * 1. A test that has changed, or that imports a changed file of its own folder, always runs.
 * 2. The other tests that import a changed file follow while their recorded times fit the budget. Those nearest to the changed folders
 *    come first, because a test that uses a rule imports the commands beside that rule.
 */
import { dirname } from "node:path";
import { isTest, kindOf } from "../suites/tree.ts";
import { listDependents, type Importers } from "./imports.ts";

interface Choice {
  readonly chosen: readonly string[];
  /** These import a changed file too. */
  readonly left: readonly string[];
}

export function chooseTests(
  changed: readonly string[],
  importers: Importers,
  secondsOf: (test: string) => number,
  budgetSeconds: number,
): Choice {
  const folders = new Set(changed.map((file) => dirname(file)));
  const isBeside = (file: string): boolean => folders.has(dirname(file));
  const affected = new Set(listDependents(changed, importers).filter((file) => isTest(file) && kindOf(file) === "unit"));
  const nearestFirst = listDependents([...changed, ...[...importers.keys()].filter(isBeside)], importers);

  const chosen = [...affected].filter(isBeside);
  const left: string[] = [];
  let seconds = chosen.reduce((sum, test) => sum + secondsOf(test), 0);
  for (const test of nearestFirst.filter((file) => affected.has(file) && !isBeside(file))) {
    if (seconds + secondsOf(test) > budgetSeconds) {
      left.push(test);
    } else {
      chosen.push(test);
      seconds += secondsOf(test);
    }
  }
  return { chosen, left };
}
