export { instanceCondition as fleet } from "@aether/core/internal/instance-condition/instance-condition";
