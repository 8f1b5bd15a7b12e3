%% The counterpart of tree-process.ts: gen_servers under one supervisor. Prints a line NAME=VALUE for each reading.
-module(otp_tree).
-export([main/1, start_child/0, init/1, handle_call/3, handle_cast/2]).

%% Batches are larger than in Node.js, so that reading the CPU time is a small part of each.
-define(CHANGES, 2000).
-define(CALLS, 40000).

start_child() -> gen_server:start_link(?MODULE, child, []).

init(supervisor) ->
    Flags = #{strategy => simple_one_for_one, intensity => 1000000, period => 30},
    {ok, {Flags, [#{id => child, start => {?MODULE, start_child, []}}]}};
init(child) ->
    case whereis(watcher) of
        undefined -> ok;
        Watcher -> Watcher ! {up, self()}
    end,
    {ok, none}.

handle_call({add, Count}, _From, State) -> {reply, Count + 1, State}.

handle_cast(fail, _State) -> error(failed).

main([Text]) ->
    logger:set_primary_config(level, none),
    process_flag(trap_exit, true),
    Children = list_to_integer(Text),
    {ok, Root} = supervisor:start_link(?MODULE, supervisor),
    ok = supervisor:terminate_child(Root, add(Root)),
    EmptyBytes = heap_bytes(),
    print("start", cpu_of_each(Children, fun() -> repeat(Children, fun() -> add(Root) end) end)),
    print("heap", (heap_bytes() - EmptyBytes) / Children / 1000),
    Pids = [Pid || {_, Pid, _, _} <- supervisor:which_children(Root)],
    print("call", cpu_in_batches(?CALLS, fun() -> 2 = gen_server:call(hd(Pids), {add, 1}) end)),
    put(victims, queue:from_list(Pids)),
    register(watcher, self()),
    print("restart", cpu_in_batches(?CHANGES, fun restart_next/0)),
    unregister(watcher),
    print("add and remove", cpu_in_batches(?CHANGES, fun() -> ok = supervisor:terminate_child(Root, add(Root)) end)),
    print("stop", cpu_of_each(Children, fun() -> stop(Root) end)),
    halt().

add(Root) ->
    {ok, Pid} = supervisor:start_child(Root, []),
    Pid.

%% Fails the child whose turn it is, and waits for its next incarnation.
restart_next() ->
    {{value, Pid}, Others} = queue:out(get(victims)),
    gen_server:cast(Pid, fail),
    receive {up, Next} -> put(victims, queue:in(Next, Others)) end.

stop(Root) ->
    exit(Root, shutdown),
    receive {'EXIT', Root, _} -> ok end.

repeat(0, _Operation) -> ok;
repeat(Count, Operation) ->
    Operation(),
    repeat(Count - 1, Operation).

%% The median of five batches, after one that warms up.
cpu_in_batches(Count, Operation) ->
    [_ | Values] = [cpu_of_each(Count, fun() -> repeat(Count, Operation) end) || _ <- lists:seq(0, 5)],
    lists:nth(3, lists:sort(Values)).

cpu_of_each(Count, Work) ->
    Before = cpu_micros(),
    Work(),
    (cpu_micros() - Before) / Count.

cpu_micros() ->
    {ok, Threads} = file:list_dir("/proc/self/task"),
    lists:sum([thread_nanos(Thread) || Thread <- Threads]) / 1000.

thread_nanos(Thread) ->
    {ok, Text} = file:read_file("/proc/self/task/" ++ Thread ++ "/schedstat"),
    binary_to_integer(hd(binary:split(Text, <<" ">>))).

heap_bytes() ->
    lists:foreach(fun erlang:garbage_collect/1, processes()),
    garbage_collect(),
    erlang:memory(total).

print(Name, Value) -> io:format("~s=~.3f~n", [Name, Value]).
