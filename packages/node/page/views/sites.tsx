/** The sites that report to this cluster. A hub cannot change a site, so there are commands here, and no buttons. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { SiteListed, SiteShown } from "@aether/core/internal/sites/fleet/routes";
import { call } from "../data/api.ts";
import { isPast } from "../data/state.ts";
import { useRead } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Callout, Card, Command, Empty, Facts, Heading, Loaded, Status, ThingLink, Time } from "../parts/basics.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import type { Hit } from "../text/search.ts";
import { toneOf, worstFirst } from "../text/tones.ts";
import { counted, durationText, numberText } from "../text/words.ts";

/** Heartbeats are not in the log. */
const useSites = <T,>(path: string) =>
  useRead<T>(`${path}?consistency=stale`, { nouns: ["site", "site-report"], maxAgeMs: 10_000 });

function rankOf({ health, contact }: SiteListed): string {
  if (contact === "suspect") return "critical";
  return health === "unknown" ? "warning" : health;
}

const labelOf = ({ health, contact }: SiteListed): string => (health === "unknown" && contact !== "file" ? contact : health);
const Health = ({ of }: { readonly of: SiteListed }) => <Status of={labelOf(of)} tone={toneOf(rankOf(of))} />;
const NotPast = () => (isPast() ? <Callout tone="warn" text="Sites are shown as they are now." /> : null);

const currentOf = ({ health, summary }: SiteListed) => (health === "unknown" ? null : summary);
const clockText = ({ clockOffsetMs: ms }: SiteListed) =>
  ms !== null && `its clock is ${durationText(Math.abs(ms))} ${ms > 0 ? "ahead" : "behind"}`;
const profileText = ({ summary }: SiteListed) => {
  const profile = summary?.profile;
  return (
    profile &&
    `${profile.name} ${profile.version}${profile.deviations > 0 ? `, ${counted(profile.deviations, "deviation")}` : ""}`
  );
};
const operationsOf = (site: SiteListed) =>
  currentOf(site)
    ?.operations.map(({ kind, state }) => `${kind} ${state}`)
    .join(", ");
const Age = ({ of: { asOf, contact } }: { readonly of: SiteListed }) =>
  asOf === null ? null : (
    <>
      <Time at={asOf} />
      {contact === "file" && ", by file"}
    </>
  );

export const view: View = { List: Sites, One: Site, search };

async function search(): Promise<readonly Hit[]> {
  const { sites } = await call<{ readonly sites: readonly SiteListed[] }>(`${apiPaths.sites.list}?consistency=stale`);
  return sites.map((site) => ({ kind: "Site", name: site.name, to: { view: "sites", id: site.name }, state: labelOf(site) }));
}

function Sites() {
  const read = useSites<{ readonly sites: readonly SiteListed[] }>(apiPaths.sites.list);
  const all = worstFirst(read.value?.sites ?? [], rankOf);
  const counts = [...Map.groupBy(all, labelOf)].map(([label, some]) => `${numberText(some.length)} ${label}`);
  return (
    <>
      <Heading title="Sites" status={<span class="quiet">{counts.join(", ")}</span>}>
        <Search label="Filter sites" />
      </Heading>
      <NotPast />
      <div class="card">
        <Loaded read={read}>
          {() => (
            <Table
              label="Sites, the worst first"
              rows={matching(all, (one) => [one.name, labelOf(one), one.summary?.versions, profileText(one), operationsOf(one)])}
              keyOf={({ name }) => name}
              empty={
                all.length === 0 ? (
                  <Empty command="aether site connect --help">No site reports to this cluster. To learn how:</Empty>
                ) : null
              }
              columns={{
                Site: ({ name }) => <ThingLink thing={`site/${name}`} />,
                Health: (one) => <Health of={one} />,
                Heard: (one) => <Age of={one} />,
                Phase: (one) => currentOf(one)?.phase,
                Versions: ({ summary }) => summary?.versions.join(", "),
                Operations: operationsOf,
                Profile: profileText,
                Note: (one) => one.conflict ?? currentOf(one)?.reasons[0]?.text ?? clockText(one),
              }}
            />
          )}
        </Loaded>
      </div>
    </>
  );
}

function Site({ id }: { readonly id: string }) {
  const read = useSites<SiteShown>(apiPaths.sites.get(id));
  return (
    <>
      <Heading title={id} status={read.value && <Health of={read.value} />} />
      <NotPast />
      <Loaded read={read}>
        {(site) => (
          <>
            {site.conflict !== null && <Callout tone="bad" text={`The hub doubts this site: ${site.conflict}.`} />}
            {site.summary?.reasons.map(({ severity, text }) => (
              <Callout tone={toneOf(severity)} text={text} />
            ))}
            <Card title={site.health === "unknown" ? "Its last summary, which may be out of date" : "Its summary"}>
              <Facts
                of={{
                  Heard: <Age of={site} />,
                  Health: site.summary?.health,
                  Phase: site.summary?.phase,
                  Nodes: site.summary && `${site.summary.nodes.reachable} of ${site.summary.nodes.total} reachable`,
                  Versions: site.summary?.versions.join(", "),
                  Profile: profileText(site),
                  Clock: clockText(site),
                  Operations: site.summary?.operations
                    .map((one) => `${one.title}: ${one.state}, ${one.done} of ${one.total}`)
                    .join("; "),
                }}
              />
            </Card>
            <Card title="With your own access to the site">
              {site.actions.map(({ about, command }) => (
                <p>
                  <Command text={command} /> <span class="quiet">{about}</span>
                </p>
              ))}
            </Card>
          </>
        )}
      </Loaded>
    </>
  );
}
