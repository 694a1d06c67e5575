/** Whether members that are waited for get anywhere: a large data folder takes minutes to load, and a stuck member never ends. */
import { clientOf } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { Failure } from "../../base/terminal/failure.ts";
import type { MemberView } from "../../base/members/members.ts";

/** Far more than a daemon reads or grows by in a minute of answering questions and heartbeats. */
const stepBytes = 32 * 1024 * 1024;

export class StartProgress {
  private readonly connection: Connection;
  private readonly marks = new Map<string, { readonly applied: number; readonly bytes: number }>();

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /** True when one of them has applied entries, or loaded much, since it last did. */
  async advanced(members: readonly MemberView[]): Promise<boolean> {
    return (await Promise.all(members.map((member) => this.probe(member)))).includes(true);
  }

  private async probe({ name, address, answers }: MemberView): Promise<boolean> {
    if (!answers || address === null) return false;
    const api = this.connection.member(address);
    try {
      const { applied, usage } = await clientOf(api).health.member({ timeoutMs: 1_000 });
      const bytes = usage === undefined ? 0 : usage.readBytes + usage.residentBytesMax;
      const mark = this.marks.get(name);
      if (mark !== undefined && applied <= mark.applied && bytes < mark.bytes + stepBytes) return false;
      this.marks.set(name, { applied: Math.max(applied, mark?.applied ?? 0), bytes: Math.max(bytes, mark?.bytes ?? 0) });
      return true;
    } catch (error) {
      if (error instanceof Failure) return false;
      throw error;
    } finally {
      api.close();
    }
  }
}
