import * as current from "../../src/backup-job/decide.ts";
import { withOwnWorld } from "../parameters.ts";

export * from "../../src/backup-job/decide.ts";
export const decideDrill = withOwnWorld(current.decideDrill);
export const decideFail = withOwnWorld(current.decideFail);
export const decidePushFailed = withOwnWorld(current.decidePushFailed);
export const decidePushed = withOwnWorld(current.decidePushed);
export const decideRecord = withOwnWorld(current.decideRecord);
export const decideRequest = withOwnWorld(current.decideRequest);
