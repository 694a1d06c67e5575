import { InputFault } from "@aether/node/internal/base/process/input-fault";
import { exit, Failure } from "./failure.ts";
import { printable } from "./printable.ts";

/** For code that the command shares with members. Any other error is thrown as it is. */
export function throwAsFailure(error: unknown): never {
  throw error instanceof InputFault ? new Failure(exit[error.kind], printable(error.message), printable(error.hint)) : error;
}
