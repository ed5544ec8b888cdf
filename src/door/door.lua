-- What the door's HAProxy cannot do by its configuration: wait, and ask the agent (door/requests.c).
local HOLD_MS = 30000 -- unless the route has a timeout
local WAKE_S = 2 -- for the agent to answer
local CHECK_S = 21 -- the same, for a password
local REQUEST_MAX = 1000 -- bytes that the agent reads
local TURN_MS = 3000 -- then the next check begins, since a request that was aborted ends no turn
local QUEUE_MS = 20000 -- for a turn
local LOOK_MAX_MS = 250
local GUESSES_MS = 60000 -- for which wrong passwords count
local LOGINS_MAX = 1000 -- right passwords that are remembered of an account
local ROUTE_FIELDS = "^b(%d+)|([^|]*)" .. ("|[^|]*"):rep(4) .. "|(%d+)" -- SLOT, ACCOUNT and USERS

local held = Map.new("/run/door/held.map", Map._str)

---@param request string
---@param seconds integer
---@return string|nil
local function ask(request, seconds)
  local agent = core.tcp()
  agent:settimeout(seconds)
  local answer = agent:connect("abns@triton-door-requests") and agent:send(request .. "\n") and
    agent:receive("*l")
  agent:close()
  return answer
end

---@param waited_ms integer
---@return integer waited_ms with this pause, which grows with it
local function pause(waited_ms)
  local pause_ms = math.min(2 + waited_ms // 32, LOOK_MAX_MS)
  core.msleep(pause_ms)
  return waited_ms + pause_ms
end

---@param address string
---@return boolean
local function has_no_task(address)
  return (held:lookup(address) or ""):match("^[^|]*|([^|]*)") == ""
end

core.register_action("hold", { "http-req" }, function(txn)
  local address, waited_ms = txn.f:dst(), 0
  local most_ms = tonumber(txn:get_var("txn.timeout") or HOLD_MS)
  ask("wake " .. address, WAKE_S)
  while waited_ms < most_ms and has_no_task(address) do
    waited_ms = pause(waited_ms)
  end
end)

-- Hashes are slow. So a right password is checked only once, and an account checks one at a time.
-- The next turn is that of the waiting client who has guessed least.

local accounts = {}

local function now_ms()
  local now = core.now()
  return now.sec * 1000 + now.usec // 1000
end

local function account_of(login)
  local account = accounts[login] or
    { logins = {}, login_count = 0, guesses_until = 0, turn_until = 0, least = 0, least_until = 0 }
  accounts[login] = account
  if now_ms() > account.guesses_until then
    account.guesses, account.guesses_until = {}, now_ms() + GUESSES_MS
  end
  return account
end

-- Whoever has guessed least keeps renewing a claim, which lapses if that request goes away.
local function turn_take(account, client)
  local now, guesses = now_ms(), account.guesses[client] or 0
  if guesses > account.least and now < account.least_until then
    return false
  end
  if now < account.turn_until then
    account.least, account.least_until = guesses, now + 2 * LOOK_MAX_MS
    return false
  end
  account.turn_until, account.least_until = now + TURN_MS, 0
  return true
end

local function login_remember(account, key)
  account.login_count = (account.login_count + 1) % LOGINS_MAX
  account.logins = account.login_count > 0 and account.logins or {}
  account.logins[key] = true
end

-- A check counts as a guess until it has succeeded, so that aborting it gains nothing.
local function check(account, client, key, request)
  local guesses, turn_until = account.guesses, account.turn_until
  guesses[client] = (guesses[client] or 0) + 1
  local answer = ask(request, CHECK_S)
  if account.turn_until == turn_until then
    account.turn_until = 0
  end
  if answer == "ok" then
    guesses[client] = guesses[client] - 1
    login_remember(account, key)
  end
  return answer
end

-- Sets txn.login to "ok" or "wrong", or to "unknown" if there was no turn or the check did not end.
core.register_action("login", { "http-req" }, function(txn)
  local backend, login, files = txn:get_var("txn.route"):match(ROUTE_FIELDS)
  local credentials = txn.sf:http_auth_user() .. ":" .. txn.sf:http_auth_pass()
  local account, client, key = account_of(login), txn:get_var("txn.subnet"), files .. " " .. credentials
  local answer, waited_ms = #credentials > REQUEST_MAX and "wrong", 0
  while not answer and waited_ms < QUEUE_MS do
    if account.logins[key] then
      answer = "ok"
    elseif turn_take(account, client) then
      answer = check(account, client, key, "login " .. backend .. " " .. credentials) or "unknown"
    else
      waited_ms = pause(waited_ms)
    end
  end
  txn:set_var("txn.login", answer or "unknown")
end)
