/** The profile `alerts`: a run with agents. Alerts take minutes, and most of a run's cost is in idle members, so these tick seldom. */
export const forAlerts = <P extends { readonly forMs: number }>(plan: P, forMs = 2 * plan.forMs) =>
  ({ ...plan, forMs, tickMs: 400, heartbeatTicks: 2, electionTicks: 5, clients: 0, profile: "alerts" }) as const;
