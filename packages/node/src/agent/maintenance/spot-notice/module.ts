/** Reports the vendor's notice that it takes this machine back. Only an agent whose view says that it is on a spot machine polls for it. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { ownView } from "../../link/view.ts";
import type { AgentModule } from "../../module-contract.ts";

export const spotNoticeModule: AgentModule = ({ options, signal }, inner) => {
  let isPolling = false;
  let isReclaimed = false;

  async function poll(vendor: string): Promise<void> {
    try {
      const { awaitNotice } = await import("./poll.ts");
      await awaitNotice({ vendor, env: process.env, log: options.log, signal });
      options.log.warn("spot-reclaimed", { vendor });
      isReclaimed = true;
      options.onChange();
    } catch (error) {
      if (!signal.aborted) options.log.warn("spot-notice-unreadable", { why: errorText(error) });
    }
  }

  return {
    work: {
      obey(orders) {
        inner.obey(orders);
        const vendor = ownView(orders.view, options.node)?.spotVendor;
        if (vendor === undefined || isPolling) return;
        isPolling = true;
        void poll(vendor);
      },
      observe: () => ({ ...inner.observe(), ...(isReclaimed && { isReclaimed }) }),
    },
  };
};
