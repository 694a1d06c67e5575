/**
 * The frame around every view: navigation, the state of the connection, the slider for the past, and the outcome of an action. `state.live`
 * is the overview that the stream keeps current, and `shown()` is that or the overview of a past moment.
 */
import type { FunctionComponent } from "preact";
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import { adjust, href, readPast } from "./data/navigation.ts";
import { signOut } from "./data/session.ts";
import { isPast, shown, state, stateListeners, update } from "./data/state.ts";
import { Callout, Command, Empty, Failure, Heading, Loading, Mark, Status } from "./parts/basics.tsx";
import { loadPlot } from "./parts/charts.tsx";
import { Slider } from "./parts/slider.tsx";
import { isDown } from "./parts/verdict.tsx";
import { momentText } from "./text/words.ts";
import { Alert, Alerts } from "./views/alerts.tsx";
import { Backup, Backups } from "./views/backups.tsx";
import { Deployment, Deployments } from "./views/deployments.tsx";
import { Log } from "./views/log.tsx";
import { Machine, Machines } from "./views/machines.tsx";
import { Node, Nodes } from "./views/nodes.tsx";
import { Overview } from "./views/overview.tsx";
import { Site, Sites } from "./views/sites.tsx";
import { Workload, Workloads } from "./views/workloads.tsx";

type View = FunctionComponent<{ readonly id: string }>;

/** By the first part of the address: its title, its list, and the view of one thing. */
const views = new Map<string, readonly [string, View, View?]>([
  ["", ["Overview", Overview]],
  ["nodes", ["Nodes", Nodes, Node]],
  ["workloads", ["Workloads", Workloads, Workload]],
  ["deployments", ["Deployments", Deployments, Deployment]],
  ["machines", ["Machines", Machines, Machine]],
  ["sites", ["Sites", Sites, Site]],
  ["alerts", ["Alerts", Alerts, Alert]],
  ["backups", ["Backups", Backups, Backup]],
  ["log", ["Log", Log]],
]);

export function App() {
  const [, redraw] = useState(state);
  useLayoutEffect(() => {
    stateListeners.add(() => redraw(state));
    redraw(state);
  }, []);
  if (state.session !== null && state.live !== null) return <Frame />;
  const isSignedOut = state.signedOut !== null && state.session === null;
  if (!isSignedOut && !state.isOffline) return <Loading />;
  return (
    <main class="gate">
      <Logo size={32} />
      <h1>Aether</h1>
      {isSignedOut ? (
        <Empty command="aether dashboard">{state.signedOut} To get a link that signs you in, run this in a terminal:</Empty>
      ) : (
        <Empty command="aether cluster status">No member answers. This page keeps trying. See which members run:</Empty>
      )}
    </main>
  );
}

const Logo = ({ size }: { readonly size: number }) => (
  <svg class="logo" viewBox="0 0 16 16" width={size} height={size} aria-hidden="true">
    <path d="M6 2h4v4H6zM2 10h4v4H2zm8 0h4v4h-4z" />
  </svg>
);

function Frame() {
  const { view, id, at } = state.place;
  const { cluster } = state.live!;
  const [main, isFirst] = [useRef<HTMLElement>(null), useRef(true)];
  // A layout effect, because after the next frame the focus may already be in a field of the new view.
  useLayoutEffect(() => {
    document.title = `${id || (views.get(view)?.[0] ?? "Not found")} · ${cluster.name} · Aether`;
    // As when a page is loaded: reading begins at the top of what is new.
    if (!isFirst.current) {
      main.current?.focus({ preventScroll: true });
      scrollTo(0, 0);
      update({ notice: null });
    }
    isFirst.current = false;
  }, [view, id]);
  useEffect(() => void readPast(), [at]);
  // The chart library is loaded ahead of need, because the member that serves the files may be gone when a chart is wanted.
  useEffect(() => void setTimeout(() => void loadPlot().catch(Boolean), 300), []);
  return (
    <>
      <button class="skip" onClick={() => main.current?.focus()}>
        Skip to the content
      </button>
      <header class="top">
        <TopBar />
        {isPast() && <Slider />}
      </header>
      <main ref={main} tabIndex={-1}>
        <Staleness />
        <AwayFromHome />
        {!isPast() || state.past !== null ? (
          <Content key={`${view}/${id}`} />
        ) : state.pastProblem === null ? (
          <Loading />
        ) : (
          <Failure problem={state.pastProblem} />
        )}
        <Notice />
      </main>
    </>
  );
}

function TopBar() {
  const { cluster, status, index } = state.live!;
  const { name, role } = state.session!;
  const { alerts } = shown().verdict;
  const firing = alerts.critical + alerts.warning;
  const online = status.stale
    ? (["warn", `Stale, from ${status.member}`] as const)
    : (["good", `Live from ${status.member}`] as const);
  const [tone, connection] = state.isOffline ? (["bad", "Offline"] as const) : online;
  return (
    <div class="bar-of-links">
      <a class="brand" href={href({})}>
        <Logo size={18} /> {cluster.name}
      </a>
      <nav aria-label="Views">
        {[...views].map(([view, [title]]) => (
          <a key={view} href={href({ view })} aria-current={view === state.place.view ? "page" : undefined}>
            {title} {view === "alerts" && firing > 0 && <span class="count">{firing}</span>}
          </a>
        ))}
      </nav>
      <div class="tools">
        {!isPast() && <Status of={connection} tone={tone} children={connection} />}
        <button onClick={() => adjust({ at: isPast() ? null : index })}>{isPast() ? "Back to now" : "Look back"}</button>
        <span class="quiet person">{role === "viewer" ? `${name} (viewer)` : name}</span>
        <button class="plain" onClick={() => void signOut()}>
          Sign out
        </button>
      </div>
    </div>
  );
}

/** Warns that the page is offline or stale. The overview gets no warning of staleness, because its verdict tells of a lost quorum. */
function Staleness() {
  const { status, now, cluster } = state.live!;
  const isStale = status.stale && state.place.view !== "" && !isPast();
  return (
    <div role="alert">
      {state.isOffline ? (
        <Callout tone="bad" text={`No member answers. You see the fleet as of ${momentText(now)} UTC. This page keeps trying.`}>
          <Command text={cluster.provider === "local" ? "aether cluster start" : "aether cluster status"} />
        </Callout>
      ) : (
        isStale && (
          <Callout
            tone="warn"
            text={`${status.member} knows no leader. What you see may be out of date, and nothing can be changed.`}
          >
            <a href={href({})}>See why</a>
          </Callout>
        )
      )}
    </div>
  );
}

/** Warns when the member at the page's own address (`state.home`) is down: a reload would end on the browser's error page. */
function AwayFromHome() {
  const { members, status } = state.live!;
  const isAway = status.member !== state.home && members.some((one) => one.name === state.home && isDown(one, state.live!));
  return !isAway || state.isOffline ? null : (
    <p class="quiet aside">
      This page's address is that of {state.home}, so do not reload it now.{" "}
      {!status.stale && [<code>aether dashboard</code>, " gives a new link."]}
    </p>
  );
}

function Content() {
  const [error] = useErrorBoundary() as [unknown, unknown];
  const { view, id } = state.place;
  const [, List, One] = views.get(view) ?? [];
  const Chosen = id === "" ? List : One;
  if (Chosen !== undefined && error === undefined) return <Chosen id={id} />;
  return (
    <>
      <Heading title={error === undefined ? "There is no such page" : "This view cannot be drawn"} />
      <Empty>
        {error !== undefined && "The cluster may run a newer release than this page: load the page again. "}
        <a href={href({})}>Go to the overview</a>
      </Empty>
    </>
  );
}

/** A failure stays until it is closed, or another view is opened. */
function Notice() {
  const { notice } = state;
  useEffect(() => {
    const timer = setTimeout(() => notice?.tone === "good" && update({ notice: null }), 6_000);
    return () => clearTimeout(timer);
  }, [notice]);
  return (
    <div role="status">
      {notice !== null && (
        <div class="notice">
          <Mark tone={notice.tone} />
          <p>
            {notice.text} <span class="quiet">{notice.hint}</span>
          </p>
          <button class="plain" onClick={() => update({ notice: null })}>
            Close
          </button>
        </div>
      )}
    </div>
  );
}
