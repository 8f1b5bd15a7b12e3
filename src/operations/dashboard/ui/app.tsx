/** The frame around every screen: the menu, who looks, and whether what is shown is live. */
import "./theme.css";
import "./parts/parts.css";
import { render } from "preact";
import { useErrorBoundary } from "preact/hooks";
import { isLockout, useReading } from "./api.js";
import { time } from "./format.js";
import { onKey, showKeys, switchTheme } from "./keys.js";
import { dialog } from "./parts/controls.js";
import { Badge, Heading, Icon, Notice } from "./parts/layout.js";
import { href, route } from "./router.js";
import {
  applicationMenu,
  entryOf,
  type MenuEntries,
  numberedScreens,
  OF_SERVICES,
  SCREENS,
  treeMenu,
} from "./screens.js";
import { failure, liveAtMs, rightsChanges, session, whyStale } from "./stream.js";
import { offerToken } from "./token.js";
import { lacksServices, replicaPool, tree } from "./tree.js";

const LOGO = document.querySelector<HTMLLinkElement>("[rel=icon]")?.href;
const FEATURES_PAUSE_MS = 60_000;

function Side() {
  return (
    <header class="side">
      <div class="brand">
        <img src={LOGO} alt="" width={24} height={24} />
        fractal-tree
      </div>
      <nav aria-label="Screens">{(tree.value.top ?? whyStale.value) ? <Screens /> : null}</nav>
      <button onClick={switchTheme}>
        <Icon path="M20 14A8 8 0 1 1 10 4a7 7 0 0 0 10 10z" />
        Theme<kbd aria-hidden="true">t</kbd>
      </button>
      <button onClick={showKeys}>
        <Icon path="M2 6h20v13H2zM7 10v0M12 10v0M17 10v0M8 15h8" />
        Keys<kbd aria-hidden="true">?</kbd>
      </button>
      <Presence />
    </header>
  );
}

function Screens() {
  return replicaPool() ? <ApplicationMenu /> : <TreeMenu />;
}

function TreeMenu() {
  return lacksServices() ? <MenuWithoutServices /> : <Menu {...treeMenu([])} />;
}

/** Workflows need no host if their runs are in PostgreSQL. */
function MenuWithoutServices() {
  const hasRuns = useReading("runs", { limit: 1 }, FEATURES_PAUSE_MS).value !== undefined;
  return <Menu {...treeMenu(OF_SERVICES.filter((name) => name !== "workflows" || !hasRuns))} />;
}

function ApplicationMenu() {
  const { value = [] } = useReading("unusedFeatures", {}, FEATURES_PAUSE_MS);
  return <Menu {...applicationMenu(value)} />;
}

function Menu({ main, more }: MenuEntries) {
  const numbered = numberedScreens();
  const current = entryOf(route.value.screen);
  const entry = (name: string) => (
    <a key={name} href={href(name)} aria-current={name === current && "page"}>
      <Icon path={SCREENS[name]?.icon ?? ""} />
      {SCREENS[name]?.title}
      {numbered.includes(name) && <kbd aria-hidden="true">{numbered.indexOf(name) + 1}</kbd>}
    </a>
  );
  return (
    <>
      {main.map(entry)}
      {more.length > 0 && (
        <details open={more.includes(current)}>
          <summary>More</summary>
          {more.map(entry)}
        </details>
      )}
    </>
  );
}

function Presence() {
  const isLive = liveAtMs.value > 0 && whyStale.value === "";
  return (
    <div class="presence muted">
      <Badge tone={isLive ? "good" : "warning"}>{isLive ? "Live" : "Not connected"}</Badge>
      {session.value && `${session.value.who}${session.value.actions.length === 0 ? " · read-only" : ""}`}
    </div>
  );
}

function Main() {
  const { screen, id } = route.value;
  if (isLockout(failure.value)) return <Locked />;
  return (
    <main key={`${rightsChanges.value} ${href(screen, id)}`} class={whyStale.value && "stale"} tabIndex={0}>
      {whyStale.value ? <Stale /> : null}
      <Screen />
      {dialog.value}
    </main>
  );
}

function Stale() {
  const since = liveAtMs.value === 0 ? "Not connected" : `Stale since ${time(liveAtMs.value)}`;
  return (
    <Notice tone="bad">
      <b>{since}:</b> {whyStale.value}. Trying again…
    </Notice>
  );
}

function Screen() {
  const [error] = useErrorBoundary((thrown) => reportError(thrown));
  const View = SCREENS[route.value.screen]?.view;
  if (error) return <Heading title="This screen has failed" note={String(error)} />;
  return View ? <View {...route.value} /> : <Heading title="No such screen" note="Choose one from the menu." />;
}

function Locked() {
  return (
    <main>
      <Heading title="No access" />
      <Notice tone="bad">{failure.value?.message}</Notice>
      {failure.value?.status === 401 && (
        <label class="row">
          Or paste the token
          <input type="password" onInput={({ currentTarget }) => offerToken(currentTarget.value)} />
        </label>
      )}
    </main>
  );
}

// An open dialog may hold an action or data that the viewer has lost.
rightsChanges.subscribe(() => (dialog.value = null));
addEventListener("keydown", onKey);
render(
  <>
    <Side />
    <Main />
  </>,
  document.querySelector("#app") as Element,
);
