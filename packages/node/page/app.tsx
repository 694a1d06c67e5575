/**
 * The root of the page, and the frame around every view: navigation, the state of the connection, the slider for the past, and the outcome
 * of an action. Three decisions follow each other, each in the order of its early returns:
 *
 * 1. {@link App}: the frame, the sign-in, the news that no member answers, or "Loading…".
 * 2. {@link drawMoment}: whether the moment that the address names can be shown.
 * 3. {@link Content}: the view that the address names, or why there is none.
 *
 * `state.live` is the overview that the stream keeps current. The top bar and the warnings read it even while the views show the past.
 * `state.place` is the address `#/VIEW/ID?at=INDEX`: an empty view is the overview, an empty id is the view's list, and `at` names a past
 * moment (`isPast()`).
 */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import { clockText, zoneText } from "./data/clock.ts";
import { adjust, href, readPast } from "./data/navigation.ts";
import { signOut } from "./data/session.ts";
import { isPast, may, state, stateListeners, update } from "./data/state.ts";
import { isOffered, loadAllViews, loadedViews, loadView, type View } from "./data/views.ts";
import { Overview } from "./overview.tsx";
import { Callout, Command, Empty, Failure, Heading, Loading, Mark, Status } from "./parts/basics.tsx";
import { Navigation } from "./parts/navigation.tsx";
import { loadPalette, SearchButton } from "./parts/search-button.tsx";
import { SignIn } from "./parts/sign-in.tsx";
import { Slider } from "./parts/slider.tsx";
import { isDown } from "./parts/verdict.tsx";
import type { Tone } from "./text/tones.ts";
import { viewLines } from "./text/views.ts";

/** The overview is part of the first screen. Every other view is a file that is fetched later. */
const overviewView: View = { List: Overview };

/** A page that opens on the overview waits so long before it fetches the other views. On any other view it does not wait. */
const preloadDelayMs = 300;
const successNoticeMs = 12_000;

export function App() {
  const [, redraw] = useState(state);
  useLayoutEffect(() => {
    stateListeners.add(() => redraw(state));
    // The state may have changed between the first drawing and this effect.
    redraw(state);
  }, []);
  // Once the first overview has come, the frame stays for as long as the session does, also while no member answers.
  if (state.session !== null && state.live !== null) return <Frame />;
  // `state.signedOut` says why there is no session. It is null while the page still asks.
  const isSignedOut = state.signedOut !== null && state.session === null;
  if (!isSignedOut && !state.isOffline) return <Loading />;
  // The sign-in takes precedence for somebody who is both signed out and offline.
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
  const { view, id, at: pastIndex } = state.place;
  const { cluster } = state.live!;
  const main = useRef<HTMLElement>(null);
  const isFirstView = useRef(true);
  const [isMenuOpen, setMenuOpen] = useState(false);
  // This effect runs for another view or id, but not for another filter or moment. It is a layout effect, because after the browser's next
  // frame the focus may already be in a field of the new view.
  useLayoutEffect(() => {
    document.title = `${titleOf(view, id)} · ${cluster.name} · Aether`;
    // Reading begins at the top of the new view, as when a page is loaded. For the first view the browser has seen to that.
    if (!isFirstView.current) {
      main.current?.focus({ preventScroll: true });
      scrollTo(0, 0);
      update({ notice: null });
    }
    isFirstView.current = false;
  }, [view, id]);
  // `readPast` fetches the overview of a past moment into `state.past`, or its failure into `state.pastProblem`. In the present it does nothing.
  useEffect(() => void readPast(), [pastIndex]);
  useEffect(() => {
    setTimeout(preloadChunks, view === "" ? preloadDelayMs : 0);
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
        {drawMoment(`${view}/${id}`)}
        <Notice />
      </main>
    </>
  );
}

function titleOf(view: string, id: string): string {
  if (id !== "") return id;
  if (view === "") return "Overview";
  return viewLines.get(view)?.title ?? "Not found";
}

/**
 * Fetches all views, the search and the charts ahead of need, because the member that serves the files may be gone when they are wanted.
 * A failure is not reported here.
 */
function preloadChunks(): void {
  Promise.all([loadAllViews(), loadPalette(), import("./parts/plot.ts")]).catch(() => undefined);
}

/**
 * The content, or in the past why it cannot be shown yet. While the slider's next moment is read, `state.past` still holds the one before,
 * so the content stays. A new `contentKey` makes the content start afresh, without the state or the error of the view before it.
 */
function drawMoment(contentKey: string) {
  const hasOverview = !isPast() || state.past !== null;
  if (hasOverview) return <Content key={contentKey} />;
  if (state.pastProblem !== null) return <Failure problem={state.pastProblem} />;
  return <Loading />;
}

function TopBar({ isMenuOpen, onMenu }: { readonly isMenuOpen: boolean; readonly onMenu: () => void }) {
  const { cluster, index: newestIndex } = state.live!;
  const { name, role } = state.session!;
  const connection = describeConnection();
  // Only a session that may read the past is offered to look back. The way back to the present is always offered.
  const hasPastButton = isPast() || may(apiPaths.overview.moments);
  // Looking back begins at the newest entry of the log.
  const togglePast = (): void => adjust({ at: isPast() ? null : newestIndex });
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
        {!isPast() && <Status of={connection.text} tone={connection.tone} children={connection.text} />}
        {hasPastButton && <button onClick={togglePast}>{isPast() ? "Back to now" : "Look back"}</button>}
        <span class="quiet person">{role === "viewer" ? `${name} (viewer)` : name}</span>
        <button class="plain" onClick={() => void signOut()}>
          Sign out
        </button>
      </div>
    </div>
  );
}

/** Offline: no member answers. Stale: a member answers, but knows no leader. */
function describeConnection(): { readonly tone: Tone; readonly text: string } {
  const { status } = state.live!;
  if (state.isOffline) return { tone: "bad", text: "Offline" };
  if (status.stale) return { tone: "warn", text: `Stale, from ${status.member}` };
  return { tone: "good", text: `Live from ${status.member}` };
}

const Staleness = () => <div role="alert">{drawConnectionWarning()}</div>;

/** Every view warns that the page is offline, also in the past. That warning takes the place of the one about a stale member. */
function drawConnectionWarning() {
  const { status, now, cluster } = state.live!;
  if (state.isOffline) {
    const text = `No member answers. You see the fleet as of ${clockText(now)} ${zoneText(now)}. This page keeps trying.`;
    return (
      <Callout tone="bad" text={text}>
        <Command text={cluster.provider === "local" ? "aether cluster start" : "aether cluster status"} />
      </Callout>
    );
  }
  // The overview needs no warning, because its own verdict reports a lost quorum. The past cannot be out of date.
  const isOverview = state.place.view === "";
  if (!status.stale || isOverview || isPast()) return null;
  return (
    <Callout tone="warn" text={`${status.member} knows no leader. What you see may be out of date, and nothing can be changed.`}>
      <a href={href({})}>See why</a>
    </Callout>
  );
}

/**
 * Warns against a reload while the member at the page's own address (`state.home`) is down and another one serves the stream. Without the
 * service worker (`state.survivesReload`), a reload would end on the browser's error page. Behind a forwarder there is no home, and no warning.
 */
function AwayFromHome() {
  const live = state.live!;
  const isServedByAnother = live.status.member !== state.home;
  const isAway = isServedByAnother && live.members.some((member) => member.name === state.home && isDown(member, live));
  if (!isAway || state.isOffline || state.survivesReload) return null;
  // Making a link is a write, which needs a leader.
  const canMakeLink = !live.status.stale;
  return (
    <p class="quiet aside">
      This page's address is that of {state.home}, so do not reload it now.{" "}
      {canMakeLink && [<code>aether dashboard</code>, " gives a new link."]}
    </p>
  );
}

/** The view that the address names. `viewLines` lists the views that exist, and `loadedViews` those whose file has arrived or failed to. */
function Content() {
  const [drawingError] = useErrorBoundary() as [unknown, unknown];
  const { view, id } = state.place;
  const hasFile = viewLines.has(view);
  useLayoutEffect(() => {
    if (hasFile) void loadView(view);
  }, []);
  // `isOffered` says whether the session may read the view's list. The page of one object is not checked here: its own read decides.
  const isList = id === "";
  if (isList && !isOffered(view)) return <Heading title="This view is not open to you" />;
  const loaded = view === "" ? overviewView : loadedViews.get(view);
  if (loaded === undefined && hasFile) return <Loading />;
  // The view has thrown while it was drawn, or its file did not arrive.
  if (drawingError !== undefined || loaded === "failed")
    return drawDeadEnd("This view cannot be drawn", "The cluster may run a newer release than this page: load the page again. ");
  const Page = isList ? loaded?.List : loaded?.One;
  // No view has this name, or the view has no such page: some have only a list, and some only pages of single objects.
  if (Page === undefined) return drawDeadEnd("There is no such page");
  return <Page id={id} />;
}

const drawDeadEnd = (title: string, advice?: string) => (
  <>
    <Heading title={title} />
    <Empty>
      {advice}
      <a href={href({})}>Go to the overview</a>
    </Empty>
  </>
);

/**
 * The outcome of the last action. A notice ends when it is closed, when the next one replaces it, or when another view or object is opened.
 * Only a success also ends by itself: a failure and a notice of progress do not.
 */
function Notice() {
  const { notice } = state;
  useEffect(() => {
    const timer = setTimeout(() => {
      if (notice?.tone === "good") update({ notice: null });
    }, successNoticeMs);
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
