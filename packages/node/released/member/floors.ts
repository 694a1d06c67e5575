export {
  type Watermark as Floor,
  WatermarkRecord as FloorRecord,
  type Watermarks as Floors,
  type TextFile,
  watermarksOfLeader as floorsOfLeader,
  missingBelow,
  openWatermarks as openFloors,
  openWatermarksOn as openFloorsOn,
} from "../../src/member/watermarks.ts";
