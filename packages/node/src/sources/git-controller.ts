/** The leader's controller of git sources: a follower for each (docs/internals/sources.md). */
import { gitSources } from "@aether/core/internal/sources/git-source/state";
import type { NodeController } from "../cluster/runner/controller.ts";
import { Follower, type FollowerPorts } from "./follower.ts";

export interface GitControllerPorts extends FollowerPorts {
  /** Deletes this member's copies of repositories, but for those of these sources. */
  readonly keepOnly: (names: () => readonly string[]) => Promise<void>;
}

/** `followers` holds those of the present leadership, for handlers. */
export function gitControllers(ports: GitControllerPorts, followers: Map<string, Follower>): readonly NodeController[] {
  const follow: NodeController = {
    name: "git-sources",
    gapMs: 50,
    start: (context) => {
      const own = new Map<string, Follower>();
      const stop = async (name: string): Promise<void> => {
        const follower = own.get(name);
        own.delete(name);
        if (followers.get(name) === follower) followers.delete(name);
        await follower?.stop();
      };
      return {
        reconcile: async (_wakeup, now) => {
          for (const name of own.keys()) if (context.world.get(gitSources, name) === undefined) await stop(name);
          if (!context.isActive()) return [];
          for (const source of context.world.all(gitSources)) {
            const follower = own.getOrInsertComputed(source.id, () => new Follower(source.id, ports, context));
            followers.set(source.id, follower);
            follower.pass(source, now);
          }
          return [];
        },
        stop: async () => void (await Promise.all(Array.from(own.keys(), stop))),
      };
    },
  };
  const tidy: NodeController = {
    name: "git-copies",
    runsOn: "member",
    gapMs: 5_000,
    start: ({ world }) => ({
      reconcile: async () => {
        await ports.keepOnly(() => Array.from(world.all(gitSources), ({ id }) => id));
        return [];
      },
    }),
  };
  return [follow, tidy];
}
