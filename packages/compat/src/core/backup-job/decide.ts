import * as current from "@aether/core/internal/cluster/backup-job/decide";
import { withOwnWorld } from "../parameters.ts";

export * from "@aether/core/internal/cluster/backup-job/decide";
export const decideDrill = withOwnWorld(current.decideDrill);
export const decideFail = withOwnWorld(current.decideFail);
export const decidePushFailed = withOwnWorld(current.decidePushFailed);
export const decidePushed = withOwnWorld(current.decidePushed);
export const decideRecord = withOwnWorld(current.decideRecord);
export const decideRequest = withOwnWorld(current.decideRequest);
