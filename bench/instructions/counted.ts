/** The program that runs under Valgrind. Its argument is a bundle of modules.ts, and it prints the scenarios' names in their order. */
import crypto from "node:crypto";
import { createRequire } from "node:module";
import { getPriority } from "node:os";
import { runScenarios, type Build } from "./scenarios.ts";

/** Nothing else asks for the priority, so Valgrind is told to write out its count at each such call. */
const mark = getPriority;

// The rows' hash tables draw a seed, on which the number of their collisions depends.
crypto.randomInt = () => 1;
const [, , bundle = ""] = process.argv;
runScenarios(createRequire(bundle)(bundle) as Build, (scenario, work) => {
  console.log(scenario);
  mark();
  const result = work();
  mark();
  return result;
});
