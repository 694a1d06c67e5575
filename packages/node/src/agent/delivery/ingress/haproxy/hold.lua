-- HAProxy's action that lets a request or a connection wait while its service restarts (hold.ts).
-- luacheck: read globals core Map

local rows = Map.new("holds.map", Map._str)
local poll_ms = 100
-- How many wait, by service. A client that resets its connection is never subtracted, so each hold begins a new count.
local counts = {}

local function hold(txn, limit_ms, count_max)
  local service = txn:get_var("txn.pool")
  local row = rows:lookup(service) or ""
  if not row:find("^held") then return end
  if counts[service] == nil or counts[service].row ~= row then counts[service] = { row = row, waiting = 0 } end
  local count = counts[service]
  if count.waiting >= tonumber(count_max) then return end

  count.waiting = count.waiting + 1
  for _ = 1, tonumber(limit_ms) // poll_ms do
    core.msleep(poll_ms)
    if not (rows:lookup(service) or ""):find("^held") then break end
  end
  count.waiting = count.waiting - 1
end

core.register_action("hold", { "http-req", "tcp-req" }, hold, 2)
