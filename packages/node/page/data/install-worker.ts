/** Installs `worker.ts`, with which the page can be loaded again while the member at its address is dead. */
import { update } from "./state.ts";

declare const trustedTypes: { createPolicy(name: string, rules: Policy): Policy } | undefined;
interface Policy {
  createScriptURL(query: string): string;
}

/** The first screen comes first. */
const afterMs = 500;
const rules: Policy = { createScriptURL: (query) => `/worker.js?${query}` };
let policy: Policy | undefined;

/** Browsers refuse it in some private windows, and where they do not trust the member's certificate. */
export function installWorker(origins: readonly string[]): void {
  const others = origins.filter((origin) => origin !== location.origin);
  if (others.length === 0) return void removeWorker().catch(Boolean);
  const install = async (): Promise<void> => {
    policy ??= typeof trustedTypes === "undefined" ? rules : trustedTypes.createPolicy("aether-worker", rules);
    // With other members the address changes, and the browser installs it again, under a policy that names them.
    await navigator.serviceWorker.register(policy.createScriptURL(new URLSearchParams({ others: others.join(" ") }).toString()));
    await navigator.serviceWorker.ready;
    update({ survivesReload: true });
  };
  setTimeout(() => void install().catch(Boolean), navigator.serviceWorker?.controller == null ? afterMs : 0);
  if (navigator.serviceWorker?.controller != null) update({ survivesReload: true });
}

/** It would go on asking former members for the page. A sign-out keeps it, since the next sign-in may return to a dead member's address. */
async function removeWorker(): Promise<void> {
  const registration = await navigator.serviceWorker.getRegistration();
  // A forwarder's port may have served another program.
  if (registration?.active?.scriptURL.includes("/worker.js?others=") !== true) return;
  await registration.unregister();
  update({ survivesReload: false });
}
