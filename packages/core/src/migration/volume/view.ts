import type { NounView } from "../../kernel/view.ts";
import { ReportVolumeMigration } from "./commands.ts";
import type { VolumeMigrationView } from "./protocol.ts";
import { holdingRoles, type VolumeMigrationRow } from "./state.ts";
import { volumeMigrationsInView } from "./view-key.ts";

/** It leaves out the progress, so that a receipt with nothing else changes no view. */
export const volumeMigrationView: NounView<VolumeMigrationRow, VolumeMigrationView> = {
  key: volumeMigrationsInView,
  to: { index: "view" },
  render(row): VolumeMigrationView {
    const { phase, mode, source, target, volumes, bytesPerSecond, commit } = row;
    return {
      phase,
      mode,
      source: { node: source.node, key: source.key },
      target: { node: target.node, key: target.key, endpoint: target.report?.endpoint ?? null },
      roles: holdingRoles(row),
      volumes,
      bytesPerSecond,
      commit: commit && { epoch: commit.epoch, digest: commit.digest },
    };
  },
  receipt: ReportVolumeMigration.type,
};
