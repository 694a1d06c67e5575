/**
 * The frame around every view: navigation, the state of the connection, the slider for the past, and the outcome of an action. `state.live`
 * is the overview that the stream keeps current, and `shown()` is that or the overview of a past moment.
 */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import { clockText, zoneText } from "./data/clock.ts";
import { adjust, href, readPast } from "./data/navigation.ts";
import { signOut } from "./data/session.ts";
import { isPast, may, state, stateListeners, update } from "./data/state.ts";
import { isOffered, loadAllViews, loadedViews, loadView } from "./data/views.ts";
import { Overview } from "./overview.tsx";
import { Callout, Command, Empty, Failure, Heading, Loading, Mark, Status } from "./parts/basics.tsx";
import { Navigation } from "./parts/navigation.tsx";
import { loadPalette, SearchButton } from "./parts/search-button.tsx";
import { SignIn } from "./parts/sign-in.tsx";
import { Slider } from "./parts/slider.tsx";
import { isDown } from "./parts/verdict.tsx";
import { viewLines } from "./text/views.ts";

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
        <SignIn why={state.signedOut!} />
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
  const main = useRef<HTMLElement>(null);
  const isFirst = useRef(true);
  const [isMenuOpen, setMenuOpen] = useState(false);
  // A layout effect, because after the next frame the focus may already be in a field of the new view.
  useLayoutEffect(() => {
    document.title = `${id || (view === "" ? "Overview" : (viewLines.get(view)?.title ?? "Not found"))} · ${cluster.name} · Aether`;
    // As when a page is loaded: reading begins at the top of what is new.
    if (!isFirst.current) {
      main.current?.focus({ preventScroll: true });
      scrollTo(0, 0);
      update({ notice: null });
    }
    isFirst.current = false;
  }, [view, id]);
  useEffect(() => void readPast(), [at]);
  // Views and charts are loaded ahead of need, because the member that serves the files may be gone when they are wanted.
  useEffect(() => {
    const load = (): void => void Promise.all([loadAllViews(), loadPalette(), import("./parts/plot.ts")]).catch(Boolean);
    setTimeout(load, view === "" ? 300 : 0);
  }, []);
  return (
    <>
      <button class="skip" onClick={() => main.current?.focus()}>
        Skip to the content
      </button>
      <header class="top">
        <TopBar isMenuOpen={isMenuOpen} onMenu={() => setMenuOpen(!isMenuOpen)} />
        {isPast() && <Slider />}
      </header>
      <Navigation isOpen={isMenuOpen} onLeave={() => setMenuOpen(false)} />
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

function TopBar({ isMenuOpen, onMenu }: { readonly isMenuOpen: boolean; readonly onMenu: () => void }) {
  const { cluster, status, index } = state.live!;
  const { name, role } = state.session!;
  const online = status.stale
    ? (["warn", `Stale, from ${status.member}`] as const)
    : (["good", `Live from ${status.member}`] as const);
  const [tone, connection] = state.isOffline ? (["bad", "Offline"] as const) : online;
  return (
    <div class="bar-of-links">
      <a class="brand" href={href({})}>
        <Logo size={18} /> {cluster.name}
      </a>
      <SearchButton />
      <button class="menu" aria-expanded={isMenuOpen} aria-controls="views" onClick={onMenu}>
        Menu
      </button>
      <div class="tools">
        {!isPast() && <Status of={connection} tone={tone} children={connection} />}
        {(isPast() || may(apiPaths.overview.moments)) && (
          <button onClick={() => adjust({ at: isPast() ? null : index })}>{isPast() ? "Back to now" : "Look back"}</button>
        )}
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
        <Callout
          tone="bad"
          text={`No member answers. You see the fleet as of ${clockText(now)} ${zoneText(now)}. This page keeps trying.`}
        >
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

/** Warns when the member at the page's own address (`state.home`) is down: without the service worker, a reload ends on an error page. */
function AwayFromHome() {
  const { members, status } = state.live!;
  const isAway = status.member !== state.home && members.some((one) => one.name === state.home && isDown(one, state.live!));
  return !isAway || state.isOffline || state.survivesReload ? null : (
    <p class="quiet aside">
      This page's address is that of {state.home}, so do not reload it now.{" "}
      {!status.stale && [<code>aether dashboard</code>, " gives a new link."]}
    </p>
  );
}

function Content() {
  const [error] = useErrorBoundary() as [unknown, unknown];
  const { view, id } = state.place;
  useLayoutEffect(() => void (viewLines.has(view) && loadView(view)), []);
  if (id === "" && !isOffered(view)) return <Heading title="This view is not open to you" />;
  const loaded = view === "" ? { List: Overview, One: undefined } : loadedViews.get(view);
  if (loaded === undefined && viewLines.has(view)) return <Loading />;
  const Chosen = loaded === "failed" ? undefined : id === "" ? loaded?.List : loaded?.One;
  const isBroken = error !== undefined || loaded === "failed";
  if (Chosen !== undefined && !isBroken) return <Chosen id={id} />;
  return (
    <>
      <Heading title={isBroken ? "This view cannot be drawn" : "There is no such page"} />
      <Empty>
        {isBroken && "The cluster may run a newer release than this page: load the page again. "}
        <a href={href({})}>Go to the overview</a>
      </Empty>
    </>
  );
}

/** A failure stays until it is closed, or another view is opened. */
function Notice() {
  const { notice } = state;
  useEffect(() => {
    const timer = setTimeout(() => notice?.tone === "good" && update({ notice: null }), 12_000);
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
          {notice.command !== undefined && <Command text={notice.command} />}
        </div>
      )}
    </div>
  );
}
