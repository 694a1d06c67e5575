/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";

export const samples = [
  events.UpgradeStarted.of("prod", { to: "0.3.0+3f9c2a71b0de", back: false }),
  events.MemberUpgraded.of("prod", { to: "0.3.0+3f9c2a71b0de", node: "n2", from: "0.2.0+5be1d0c4a977" }),
  events.UpgradeStopped.of("prod", { to: "0.3.0+3f9c2a71b0de", why: "n3 went back" }),
  events.UpgradeCompleted.of("prod", { to: "0.3.0+3f9c2a71b0de" }),
];
