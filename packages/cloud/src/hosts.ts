/** The provider of machines that exist already. An instance is an installation of Aether on one of them; docs/internals/cluster.md. */
import { toMillis } from "effect/Duration";
import { awaitInstance } from "./contract/await-state.ts";
import { asEffect } from "./contract/failure.ts";
import { checkHosts } from "./hosts/checks.ts";
import { fault } from "./hosts/failure.ts";
import type { HostInstances } from "./hosts/instances.ts";
import { systemClock } from "./contract/clock.ts";
import { clusterLabels } from "./contract/labels.ts";
import type { CloudProvider } from "./contract/provider.ts";

export const makeHostsProvider = (instances: HostInstances): CloudProvider => ({
  name: "hosts",
  compute: {
    ensure: (spec) => asEffect(() => instances.ensure(spec)),
    get: (id) => asEffect(() => instances.get(id)),
    list: (selector) => asEffect(() => instances.list(selector)),
    delete: (id) => asEffect(() => instances.delete(id)),
    power: (id, action) => asEffect((signal) => instances.power(id, action, signal)),
    label: (id, patch) => asEffect(() => instances.label(id, patch)),
    awaitState: (id, want, within) => {
      const wait = { clock: systemClock, everyMs: 250, withinMs: toMillis(within), fault };
      return asEffect((signal) => awaitInstance(wait, id, want, signal, () => instances.get(id)));
    },
  },
  discovery: {
    peers: (cluster) =>
      asEffect(async () => {
        const found = await instances.list(clusterLabels(cluster));
        return found.map(({ name, address, id, state }) => ({ node: name, address, instance: id, state }));
      }),
  },
  preflight: asEffect(() => checkHosts(instances, instances.options.settings.inventory, [])),
});
