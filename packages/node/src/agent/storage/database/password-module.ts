/** Gives the orders of the noun `password-change` to password-changes.ts, which is loaded with the first, and reports their outcomes. */
import { passwordChangesInView } from "@aether/core/internal/storage/password-change/view-key";
import type { AgentModule } from "../../module-contract.ts";
import type { View } from "../../ports.ts";
import type { PasswordPorts } from "./password-changes.ts";

interface Attempt {
  readonly index: number;
  readonly abort: AbortController;
  receipt?: { readonly index: number; readonly fault: string | null };
}

export const passwordModule: AgentModule = ({ options, work, signal }, inner) => {
  const ports: PasswordPorts = { ...options, databases: work.databases, refreshSecrets: work.refreshSecrets };
  const attempts = new Map<string, Attempt>();
  const obey = (view: View): void => {
    for (const [id, { index, abort }] of attempts) {
      if (passwordChangesInView.get(view, id)?.index === index) continue;
      abort.abort();
      attempts.delete(id);
    }
    for (const [id, order] of passwordChangesInView.entries(view)) {
      if (attempts.has(id)) continue;
      const attempt: Attempt = { index: order.index, abort: new AbortController() };
      attempts.set(id, attempt);
      const carryOut = async (): Promise<void> => {
        const { changePassword } = await import("./password-changes.ts");
        const fault = await changePassword(ports, order, AbortSignal.any([signal, attempt.abort.signal]));
        attempt.receipt = { index: order.index, fault: fault?.slice(0, 400).toWellFormed() ?? null };
        options.onChange();
      };
      // It rejects only when the order has gone.
      carryOut().catch(() => undefined);
    }
  };
  return {
    work: {
      obey(orders) {
        inner.obey(orders);
        obey(orders.view);
      },
      observe() {
        const seen = inner.observe();
        if (attempts.size === 0) return seen;
        const receipts = [...attempts].flatMap(([id, { receipt }]) =>
          receipt ? [[passwordChangesInView.key(id), receipt] as const] : [],
        );
        return { ...seen, states: { ...seen.states, ...Object.fromEntries(receipts) } };
      },
    },
  };
};
