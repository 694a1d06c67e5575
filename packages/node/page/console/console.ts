/** The page of `aether workload console`: noVNC on the websocket that cli/src/workloads/console/site.ts serves. */
import RFB from "@novnc/novnc";

/** The command closes with these codes, and says why. */
const closeCodes = { again: 4_000, refused: 4_001 };
const againMs = 2_000;

const status = document.querySelector("p")!;
const screen = document.querySelector("main")!;
const code = new URLSearchParams(location.hash.slice(1)).get("code") ?? "";
// The link's code works once, and makes this tab's token the key from then on.
const token = sessionStorage.getItem("token") ?? crypto.getRandomValues(new Uint32Array(4)).join("-");
sessionStorage.setItem("token", token);
history.replaceState(null, "", "/");
// A later command at the same port prints a link that differs only in its fragment.
addEventListener("hashchange", () => location.reload());

let viewer: RFB | undefined;

function connect(): void {
  const socket = new WebSocket(`ws://${location.host}/screen?${new URLSearchParams({ code, token }).toString()}`);
  const made = new RFB(screen, socket);
  made.scaleViewport = true;
  made.addEventListener("desktopname", (event) => {
    document.title = (event as CustomEvent<{ name: string }>).detail.name.replace(/^QEMU \((.*)\)$/, "$1");
  });
  made.addEventListener("connect", () => {
    viewer = made;
    status.textContent = `Connected to ${document.title}`;
    made.focus();
  });
  socket.addEventListener("close", ({ code: closeCode, reason }) => {
    viewer = undefined;
    // After any other end the port may belong to somebody else, who must not get the keyboard.
    if (closeCode === closeCodes.again) setTimeout(connect, againMs);
    status.textContent = Object.values(closeCodes).includes(closeCode)
      ? `${reason}${closeCode === closeCodes.again ? ". Trying again…" : ""}`
      : "The command has ended, or its link was used before. Run aether workload console again.";
  });
}

document.querySelector("#reset")!.addEventListener("click", () => {
  viewer?.sendCtrlAltDel();
  viewer?.focus();
});
document.querySelector("#full")!.addEventListener("click", () => void screen.requestFullscreen().then(() => viewer?.focus()));
connect();
