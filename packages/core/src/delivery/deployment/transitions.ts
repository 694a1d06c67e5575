/** The one state machine of all strategies: for each state, the triggers that are legal and where they lead. */
export const states = [
  "queued",
  "preparing",
  "shifting",
  "observing",
  "waiting",
  "holding",
  "draining",
  "rolling-back",
  "completed",
  "rolled-back",
  "cancelled",
  "failed",
] as const;
export type State = (typeof states)[number];

export const triggers = [
  "started",
  "cancelled",
  "candidate-ready",
  "candidate-failed",
  "deadline-passed",
  "routing-confirmed",
  "routing-late",
  "stage-passed",
  "stage-failed",
  "stage-inconclusive",
  "suspended",
  "suspension-lifted",
  "suspension-expired",
  "promoted",
  "pause-requested",
  "resume-requested",
  "rollback-requested",
  "gate-expired",
  "hold-elapsed",
  "completed-by-request",
  "old-instances-gone",
  "rolled-back",
  "stable-unhealthy",
] as const;
export type Trigger = (typeof triggers)[number];

export const waitReasons = ["gate", "paused", "little-traffic", "stable-unhealthy", "proxy-behind"] as const;
export type WaitReason = (typeof waitReasons)[number];

const back = ["rolling-back"] as const;
const reversible = {
  "rollback-requested": back,
  "candidate-failed": back,
  "stage-failed": back,
  suspended: ["waiting"],
} as const;
const pausable = { ...reversible, "pause-requested": ["waiting"] } as const;

export const deploymentTransitions: Readonly<Record<State, Readonly<Partial<Record<Trigger, readonly State[]>>>>> = {
  queued: { started: ["preparing"], cancelled: ["cancelled"] },
  preparing: { "candidate-ready": ["shifting", "waiting"], "deadline-passed": back, ...pausable },
  shifting: { "routing-confirmed": ["observing", "holding"], "routing-late": ["waiting"], ...pausable },
  observing: { "stage-passed": ["preparing"], promoted: ["preparing"], "stage-inconclusive": ["waiting"], ...pausable },
  waiting: {
    promoted: ["preparing"],
    "resume-requested": ["preparing", "shifting", "observing", "holding"],
    "routing-confirmed": ["observing", "holding"],
    "completed-by-request": ["draining"],
    "suspension-lifted": ["preparing"],
    "gate-expired": back,
    "suspension-expired": back,
    ...reversible,
  },
  holding: { "hold-elapsed": ["draining"], "completed-by-request": ["draining"], ...pausable },
  draining: { "old-instances-gone": ["completed"] },
  "rolling-back": { "rolled-back": ["rolled-back"], "stable-unhealthy": ["failed"] },
  completed: {},
  "rolled-back": {},
  cancelled: {},
  failed: {},
};

export const allows = (from: State, trigger: Trigger, to?: State): boolean =>
  deploymentTransitions[from][trigger]?.some((each) => to === undefined || each === to) === true;

export const isFinal = (state: State): boolean => Object.keys(deploymentTransitions[state]).length === 0;
