import { errorText } from "@aether/core/internal/kernel/text/error-text";

/** A failure that another attempt would meet again. It is shown on the console, and ends the plan. */
export class InstallFault extends Error {
  readonly hint: string;

  constructor(message: string, hint: string) {
    super(message);
    this.hint = hint;
  }
}

export const faultText = (error: unknown): string =>
  error instanceof InstallFault ? `${error.message}; ${error.hint}` : errorText(error);
