/** The tenants, with their quotas and what their people may run. A tenant's people see their own. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { TenantShown } from "@aether/core/internal/workloads/tenant/routes";
import { call } from "../data/api.ts";
import { mayChange, state } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Command, Empty, Heading, Loaded } from "../parts/basics.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { cut, numberText, sizeText } from "../text/words.ts";

type List = { readonly tenants: readonly TenantShown[] };

export const view: View = {
  List: Tenants,
  search: async () =>
    (await call<List>(`${apiPaths.tenants.list}?consistency=stale`)).tenants.map(({ name }) => ({
      kind: "Tenant",
      name,
      to: { view: "tenants", query: { q: name } },
    })),
};

const share =
  (key: keyof TenantShown["used"], text: (amount: number) => string) =>
  ({ used, quota }: TenantShown) =>
    text(used[key]) + (quota[key] == null ? "" : ` of ${text(quota[key])}`);

function artifactsText({ artifacts }: TenantShown): string {
  return sizeText(artifacts.usedBytes) + (artifacts.quotaBytes === null ? "" : ` of ${sizeText(artifacts.quotaBytes)}`);
}

const listed = (names: readonly string[] = []): string => cut(names.join(", "), 120) || "none";

function Tenants() {
  const read = useWorld<List>(apiPaths.tenants.list, ["tenant", "placement", "volume", "artifact", "operator"]);
  return (
    <>
      <Heading title="Tenants">
        <Search label="Filter tenants" />
      </Heading>
      <div class="card">
        <Loaded read={read}>
          {({ tenants }) => (
            <Table
              label="Tenants, with what they use of their quotas"
              rows={matching(tenants, ({ name, people }) => [name, ...people])}
              keyOf={({ name }) => name}
              empty={tenants.length === 0 ? <Empty>There are no tenants.</Empty> : null}
              columns={{
                Tenant: ({ name }) => name,
                Instances: share("instances", numberText),
                Cores: share("cpuMillis", (millis) => numberText(millis / 1_000)),
                Memory: share("memoryBytes", sizeText),
                Disk: share("diskBytes", sizeText),
                Artifacts: artifactsText,
                "May run": ({ policy }) => listed(policy.kinds),
                Pools: ({ policy }) => listed(policy.pools),
                "Host names": ({ policy }) => listed(policy.hosts),
                "Access files": ({ people }) => listed(people),
              }}
            />
          )}
        </Loaded>
        {mayChange() && state.session!.tenant === null && (
          <p class="more next">
            To add or change one: <Command text="aether tenant set NAME" />
          </p>
        )}
      </div>
    </>
  );
}
