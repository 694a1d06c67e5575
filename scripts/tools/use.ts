/** For `node --import`, so that a program outside the test runner finds the tools. */
import { useTools } from "./environment.ts";

useTools();
