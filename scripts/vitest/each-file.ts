/** Before each test file: the environment that it and its child processes get. */
import { enableCompileCache, flushCompileCache } from "node:module";
import { afterAll, expect } from "vitest";
import { compileCache } from "../../packages/cli/src/testing/built-command.ts";
// oxlint-disable-next-line import/no-unassigned-import -- a worker runs this file for each test file, and an imported one only once
import "./compare-bytes.ts";
import { needsDisk } from "./scratch.ts";

const { env } = process;
env["TMPDIR"] = needsDisk(expect.getState().testPath ?? "") ? env["AETHER_TEST_DISK"] : env["AETHER_TEST_SCRATCH"];
env["NODE_COMPILE_CACHE"] = compileCache;

// The cache holds the sources without their types. It is written after each file, so that the workers beside this one strip none again.
enableCompileCache(compileCache);
afterAll(() => flushCompileCache());
