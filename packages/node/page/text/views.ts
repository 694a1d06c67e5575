/** The table of views. Each is the file `views/NAME.tsx`, which exports a `view` (`data/views.ts`), and is at the address `#/NAME`. */
import { apiPaths } from "@aether/core/internal/api/client-paths";

export const groups = ["Run", "Data", "Fleet", "Cluster"] as const;

export interface ViewLine {
  readonly title: string;
  /** Its place in the navigation. Without one, only links and the search lead to it. */
  readonly group?: (typeof groups)[number];
  /** A path that it reads. The navigation and the search leave it out for somebody who may not. */
  readonly needs?: string;
  /** A link to "noun/id" of one of these nouns leads to `#/NAME/id`. */
  readonly nouns?: readonly string[];
}

export const viewLines: ReadonlyMap<string, ViewLine> = new Map<string, ViewLine>([
  // Run
  ["applications", { title: "Applications", group: "Run", needs: apiPaths.applications.list, nouns: ["application"] }],
  ["workloads", { title: "Workloads", group: "Run", needs: apiPaths.workloads.list, nouns: ["workload", "auction", "access"] }],
  ["deployments", { title: "Deployments", group: "Run", needs: apiPaths.deployments.list, nouns: ["deployment"] }],
  ["routes", { title: "Routes", group: "Run", needs: apiPaths.routings.list }],
  ["git", { title: "Git sources", group: "Run", needs: apiPaths.git.list, nouns: ["git-source"] }],
  ["proposals", { title: "Proposals", group: "Run", needs: apiPaths.proposals.list, nouns: ["proposal"] }],

  // Data
  [
    "volumes",
    { title: "Volumes", group: "Data", needs: apiPaths.workloads.volumes, nouns: ["volume", "volume-backup", "volume-job"] },
  ],
  ["secrets", { title: "Secrets", group: "Data", needs: apiPaths.secrets.list, nouns: ["secret"] }],
  ["backups", { title: "Backups", group: "Data", needs: apiPaths.volumeBackups.list }],
  ["artifacts", { title: "Artifacts", group: "Data", needs: apiPaths.artifacts.list }],

  // Fleet
  [
    "nodes",
    {
      title: "Nodes",
      group: "Fleet",
      needs: apiPaths.nodes.list,
      nouns: ["node", "agent", "fence", "fencing", "power", "entrance", "instance", "added-agent"],
    },
  ],
  ["machines", { title: "Machines", group: "Fleet", needs: apiPaths.machines.list, nouns: ["machine"] }],
  [
    "operations",
    {
      title: "Operations",
      group: "Fleet",
      needs: apiPaths.operations.list,
      nouns: ["operation", "operation-target", "reboot", "volume-migration"],
    },
  ],
  ["rehearsal", { title: "Rehearsal", group: "Fleet", needs: apiPaths.rehearsal.get }],
  ["tokens", { title: "Join tokens", group: "Fleet", needs: apiPaths.agentTokens.list }],
  ["sites", { title: "Sites", group: "Fleet", needs: apiPaths.sites.list, nouns: ["site", "site-report"] }],

  // Cluster
  ["alerts", { title: "Alerts", group: "Cluster", needs: apiPaths.alerts.list, nouns: ["alert"] }],
  ["people", { title: "People", group: "Cluster", needs: apiPaths.operators.list }],
  ["tenants", { title: "Tenants", group: "Cluster", needs: apiPaths.tenants.list }],
  ["log", { title: "Log", group: "Cluster", needs: apiPaths.overview.search }],

  // Outside the navigation
  ["logs", { title: "Logs" }],
  ["terminal", { title: "Terminal" }],
  ["files", { title: "Files" }],
  ["screen", { title: "Screen" }],
  ["create", { title: "Create" }],
  ["edit", { title: "Edit" }],
]);
