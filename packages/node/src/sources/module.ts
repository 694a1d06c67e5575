/** Plans of `aether apply`, proposals and git sources on a member. */
import type { AgentService } from "../cluster/agent-sessions/service.ts";
import { defineModule } from "../cluster/module-contract.ts";
import type { Past } from "../monitoring/history/past.ts";
import { fileHandlers } from "./file-handlers.ts";
import { gitHandlers } from "./git-handlers.ts";
import { GitService, type GitServiceParts } from "./git-service.ts";
import { webhookServer } from "./git/webhook.ts";
import { planHandlers } from "./plan-handlers.ts";
import { proposalHandlers, submittedChangesHandler } from "./proposal-handlers.ts";

export const sourcesModule = defineModule({
  start: (s: GitServiceParts & { readonly agents: AgentService; readonly watching: { readonly past: Past } }) => {
    const git = new GitService(s);
    const wake = async (name: string): Promise<boolean> => !("rejected" in (await git.sync(name, undefined)));
    return {
      gives: { git },
      controllers: git.controllers,
      agentEndpoints: {
        serveWebhook: webhookServer({ world: () => s.store.world, lookUp: git.lookUp, wake, onRefused: s.onRefused }),
      },
      interrupt: () => git.stop(),
    };
  },
  handlers: (serve) => {
    serve([...planHandlers, ...fileHandlers, ...proposalHandlers, submittedChangesHandler], (s) => ({
      ...s.operations,
      agents: s.agents,
      secrets: s.secrets,
      past: s.watching.past,
    }));
    serve(gitHandlers, (s) => ({ ...s.operations, git: s.git }));
  },
});
