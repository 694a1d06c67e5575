/** What is wrong with a user's files, or with what they name. The command turns it into its own failure, and a member into a refusal. */
export class InputFault extends Error {
  override readonly name = "InputFault";
  readonly hint: string;
  /** Names the command's exit code. */
  readonly kind: "usage" | "failed" | "notFound";

  constructor(message: string, hint: string, kind: InputFault["kind"] = "usage") {
    super(message);
    this.hint = hint;
    this.kind = kind;
  }
}
