import { ThresholdsSet } from "../events.ts";

export const samples = [ThresholdsSet.of("pool:gpu", { shares: { cpu_critical: 0.99, cpu_warning: 0.95 } })];
