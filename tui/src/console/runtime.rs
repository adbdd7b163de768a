//! The event loop, the same in production and in tests. It does what `update` may not: it uses the
//! cluster, the clock, the clipboard and files. It makes no decisions.
//!
//! In each turn the loop waits for a signal, a key, an answer or the clock, in this order of
//! priority, handles everything that has arrived, and draws: at once after a pause, otherwise at
//! most every 16 ms.

use std::collections::HashMap;
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bailiwick_policy::ids::RequestId;
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_rpc::api::{ApiError, RowsRequest, SubmitRequest, UsageReply, UsageRequest};
use bailiwick_rpc::call::{
    AuditEntryRequest, ExplainRequest, FailedNodesRequest, GetRequest, LastBackupRequest,
    LintRequest, ListRequest, OutcomeRequest, StatusRequest, VersionsRequest, WhoAmIRequest,
};
use crossterm::event::Event;
use futures::{Stream, StreamExt};
use ratatui::backend::Backend;
use ratatui::buffer::{Buffer, Cell};
use ratatui::{CompletedFrame, Terminal};
use tokio::runtime::Handle;
use tokio::signal::unix::SignalKind;
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::effect::{Effect, Effects, Msg, Read, Response};
use super::model::{Model, Tone, WAIT_CANCEL_MS};
use super::query::{QueryKey, Ticket};
use super::screens::matrices::import::MatrixSource;
use super::screens::{rights, view};
use super::switch;
use super::terminal::SUSPEND;
use super::update::update;
use super::widgets::canvas::width;
use crate::api::{Api, CallError, Health};
use crate::built_ins::BuiltIns;
use crate::cli::answer::{Request, answer, run_confirmed};
use crate::cli::deferred;
use crate::cli::exit::{CliError, Exit};
use crate::cli::{attachments, list_all, rows};

/// Least time between frames.
const FRAME_INTERVAL: Duration = Duration::from_millis(16);
/// Time between clock messages while the console is idle.
const IDLE_CLOCK_INTERVAL: Duration = Duration::from_secs(1);
/// Time between clock messages in the first second of waiting for an answer, so that the screen
/// soon says that it waits.
const WAITING_CLOCK_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum number of events handled before a frame is drawn, so that a paste without brackets can't
/// keep the screen from updating.
const EVENTS_PER_TURN: usize = 256;
/// How long a console that ends waits for writes in progress.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(1);

/// What the event loop needs besides a terminal to draw on.
pub trait Host {
    /// Puts a text on the clipboard.
    fn copy(&mut self, text: &str);
    /// Captures the mouse, or leaves it to the terminal.
    fn capture_mouse(&mut self, _capture: bool) {}
    /// Writes a screen to a file and returns the file's name.
    fn dump(&mut self, screen: &str) -> Result<String, String>;
    /// Draws a frame, which then appears as a whole.
    fn frame<T>(&mut self, draw: impl FnOnce() -> T) -> T;
    /// Gives the terminal to the shell, and returns when the shell resumes the console. Fails if
    /// there is no such shell.
    fn suspend(&mut self) -> Result<(), &'static str>;
}

struct Runtime<'a, B: Backend, H> {
    terminal: &'a mut Terminal<B>,
    model: &'a mut Model,
    api: Arc<dyn Api>,
    health: watch::Receiver<Health>,
    host: &'a mut H,
    /// Each query has one read at a time, and there are few writes, so few answers wait here.
    answers: UnboundedSender<Msg>,
    reads: HashMap<QueryKey, JoinHandle<()>>,
    writes: JoinSet<()>,
    started: Instant,
}

/// Runs the console until the operator quits, `events` ends, or a signal other than `SUSPEND`
/// comes. The caller can read the model afterwards.
pub async fn run<B: Backend, H: Host>(
    terminal: &mut Terminal<B>,
    events: impl Stream<Item = Event>,
    signals: impl Stream<Item = SignalKind>,
    api: Arc<dyn Api>,
    host: &mut H,
    model: &mut Model,
) -> Result<(), B::Error> {
    futures::pin_mut!(events, signals);
    let mut signals = signals.fuse();
    let (answers, mut inbox) = mpsc::unbounded_channel();
    let mut runtime = Runtime {
        terminal,
        model,
        health: api.health(),
        api,
        host,
        answers,
        reads: HashMap::new(),
        writes: JoinSet::new(),
        started: Instant::now(),
    };

    runtime.read_size()?;
    // The first frame is painted before anything is asked.
    runtime.draw()?;
    let mut drawn_at = Instant::now();
    let mut is_drawn = false;
    runtime.update_clock()?;
    runtime.model.health = runtime.health.borrow_and_update().clone();

    while !runtime.model.quit {
        // A frame that was skipped is drawn as soon as the frame interval allows.
        let clock = clock_interval(runtime.model);
        let wake_at = if is_drawn { Instant::now() + clock } else { drawn_at + FRAME_INTERVAL };
        let first = tokio::select! {
            biased;
            Some(signal) = signals.next() => {
                if signal == SUSPEND {
                    runtime.suspend()?;
                } else {
                    runtime.model.quit = true;
                }
                None
            }
            event = events.next() => {
                runtime.model.quit |= event.is_none();
                event.map(Msg::Input)
            }
            Some(msg) = inbox.recv() => Some(msg),
            Ok(()) = runtime.health.changed() => {
                Some(Msg::Health(runtime.health.borrow_and_update().clone()))
            }
            () = sleep_until(wake_at) => None,
        };

        // Handle everything that has arrived before drawing.
        runtime.update_clock()?;
        if let Some(msg) = first {
            runtime.handle(msg)?;
        }
        for _ in 0..EVENTS_PER_TURN {
            // Poll with this task's waker. crossterm's stream keeps the first waker it gets until
            // the next event; one that wakes nobody would leave that event unseen until something
            // else happens.
            let Poll::Ready(Some(event)) = futures::poll!(events.next()) else { break };
            runtime.handle(Msg::Input(event))?;
        }
        while let Ok(msg) = inbox.try_recv() {
            runtime.handle(msg)?;
        }
        runtime.reap_finished_writes();

        is_drawn = Instant::now() >= drawn_at + FRAME_INTERVAL;
        if is_drawn {
            runtime.draw()?;
            drawn_at = Instant::now();
        }
    }

    runtime.shut_down(&mut inbox).await;
    Ok(())
}

fn clock_interval(model: &Model) -> Duration {
    let has_begun_waiting = model.waiting_ms().is_some_and(|waiting| waiting < WAIT_CANCEL_MS);
    if has_begun_waiting { WAITING_CLOCK_INTERVAL } else { IDLE_CLOCK_INTERVAL }
}

impl<B: Backend, H: Host> Runtime<'_, B, H> {
    fn update_clock(&mut self) -> Result<(), B::Error> {
        let wall_ms = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .map_or(0, |since| since.as_millis() as u64);
        // Never 0, which the model uses for "never".
        let mono_ms = self.started.elapsed().as_millis() as u64 + 1;
        self.handle(Msg::Clock { mono_ms, wall_ms })
    }

    fn handle(&mut self, msg: Msg) -> Result<(), B::Error> {
        // Frames have the terminal's size at once, but a key can overtake the event that reports
        // it. The key must act on the screen that was shown.
        if matches!(msg, Msg::Input(_)) {
            self.read_size()?;
        }

        let effects = update(self.model, msg);
        self.follow_switch();
        self.perform(effects)
    }

    /// Sends all further requests over the model's connection.
    fn follow_switch(&mut self) {
        if let Some(connection) = &self.model.connections.current
            && !Arc::ptr_eq(&connection.api, &self.api)
        {
            self.reads.drain().for_each(|(_, task)| task.abort());
            self.api = connection.api.clone();
            self.health = self.api.health();
            self.health.mark_changed();
        }
    }

    fn reap_finished_writes(&mut self) {
        while self.writes.try_join_next().is_some() {}
    }

    fn read_size(&mut self) -> Result<(), B::Error> {
        let size = self.terminal.size()?;
        self.model.size = (size.width, size.height);
        Ok(())
    }

    fn perform(&mut self, effects: Effects) -> Result<(), B::Error> {
        for effect in effects {
            match effect {
                Effect::Read { ticket, read, delay_ms } => self.start_read(ticket, read, delay_ms),
                Effect::Cancel(ticket) => self.cancel_read(ticket),
                Effect::Write(request) => self.start_write(request),
                Effect::AskOutcome { id, delay_ms } => self.start_outcome_query(id, delay_ms),
                Effect::Run(command) => self.start_command(command),
                Effect::Mail(invitation, code) => {
                    self.writes.spawn(send_result(self.answers.clone(), async move {
                        Msg::Mailed(invitation.send(&code).await)
                    }));
                }
                Effect::Copy(text) => self.host.copy(&text),
                Effect::Dump => self.save_screen()?,
                Effect::Redraw => self.redraw()?,
                Effect::CaptureMouse(capture) => self.host.capture_mouse(capture),
                Effect::Suspend => self.suspend()?,
            }
        }
        Ok(())
    }

    /// Starts a read after a delay, and aborts the read in progress for the same query.
    fn start_read(&mut self, ticket: Ticket, read: Read, delay_ms: u64) {
        let api = self.api.clone();
        let task = tokio::spawn(send_result(self.answers.clone(), async move {
            sleep(Duration::from_millis(delay_ms)).await;
            let result = match read {
                Read::Answer(_) | Read::MatrixFile(_) => read_on_own_thread(api, read).await,
                read => request(&*api, read).await,
            };
            Msg::Reply { ticket, result }
        }));

        if let Some(older) = self.reads.insert(ticket.key, task) {
            older.abort();
        }
    }

    fn cancel_read(&mut self, ticket: Ticket) {
        if let Some(task) = self.reads.remove(&ticket.key) {
            task.abort();
        }
    }

    fn start_write(&mut self, request: SubmitRequest) {
        let api = self.api.clone();
        self.writes.spawn(send_result(self.answers.clone(), async move {
            Msg::Written { id: request.request_id, written: api.submit(request).await }
        }));
    }

    /// Asks for the outcome of a write after a delay.
    fn start_outcome_query(&self, id: RequestId, delay_ms: u64) {
        let api = self.api.clone();
        tokio::spawn(send_result(self.answers.clone(), async move {
            sleep(Duration::from_millis(delay_ms)).await;
            Msg::Outcome { id, result: api.call(OutcomeRequest::new(id)).await }
        }));
    }

    /// Starts a confirmed import or cluster operation, which reports its progress in messages.
    fn start_command(&mut self, command: Request) {
        let api = self.api.clone();
        let progress = self.answers.clone();
        let console = self.answers.clone();

        // The command line's output can't move between threads, so it gets a thread of its own. It
        // stops when the console has ended.
        let running = spawn_blocking(move || {
            let emit = |line| drop(progress.send(Msg::Progress(line)));
            let on_batch = |applied| drop(progress.send(Msg::Batches(applied)));
            Handle::current().block_on(async {
                tokio::select! {
                    result = run_confirmed(&*api, &command, emit, &on_batch) => result,
                    () = console.closed() => Ok(Exit::Failed),
                }
            })
        });

        self.writes.spawn(send_result(self.answers.clone(), async move {
            let ended =
                running.await.unwrap_or_else(|error| Err(CliError::Local(error.to_string())));
            Msg::Ended(ended.map_err(|error| error.to_string()))
        }));
    }

    fn save_screen(&mut self) -> Result<(), B::Error> {
        // A dialog with a token may have opened since the key was pressed. The token must not get
        // into the file.
        self.model.masked = true;
        let screen = self.draw().map(|frame| text_of(frame.buffer))?;
        self.model.masked = false;

        match self.host.dump(&screen) {
            Ok(path) => self.model.notify(Tone::Good, format!("screen saved to {path}")),
            Err(why) => self.model.notify(Tone::Bad, format!("cannot save the screen: {why}")),
        }
        Ok(())
    }

    fn suspend(&mut self) -> Result<(), B::Error> {
        if let Err(why) = self.host.suspend() {
            self.model.notify(Tone::Warn, why);
            return Ok(());
        }

        self.host.capture_mouse(!self.model.mouse_released);

        // The size may have changed while the console was stopped, without an event.
        let size = self.terminal.size()?;
        self.handle(Msg::Input(Event::Resize(size.width, size.height)))?;
        self.redraw()
    }

    /// Makes the next frame draw every cell.
    fn redraw(&mut self) -> Result<(), B::Error> {
        // `clear` would ask the terminal for its cursor's position, and the answer would arrive
        // among the keys.
        let size = self.terminal.size()?;
        self.terminal.resize(size.into())
    }

    fn draw(&mut self) -> Result<CompletedFrame<'_>, B::Error> {
        let model = &*self.model;
        self.host.frame(|| self.terminal.draw(|frame| view(model, frame)))
    }

    /// Ends the loop. Waits a moment for the outcome of writes.
    async fn shut_down(mut self, inbox: &mut UnboundedReceiver<Msg>) {
        let until = Instant::now() + SHUTDOWN_GRACE;
        while self.model.stage.under_way() > 0 && !self.writes.is_empty() {
            let Ok(Some(msg)) = timeout_at(until, inbox.recv()).await else { break };
            drop(update(self.model, msg));
        }
        self.writes.shutdown().await;
    }
}

/// Sends the message that a task ends with. The message is dropped if the console has exited.
async fn send_result(answers: UnboundedSender<Msg>, task: impl Future<Output = Msg>) {
    let _ignored = answers.send(task.await);
}

/// Performs a read on a blocking thread. The output of a command line can't move between threads,
/// and parsing a file would freeze the console.
async fn read_on_own_thread(api: Arc<dyn Api>, read: Read) -> Result<Response, CallError> {
    let joined = spawn_blocking(move || match read {
        Read::Answer(command) => {
            Handle::current().block_on(answer(&*api, &command)).map(Response::Answer)
        }
        read => Handle::current().block_on(request(&*api, read)),
    });
    joined.await.unwrap_or_else(|error| Err(CallError::Refused(error.to_string())))
}

/// The screen as text: one line for each row, without trailing blanks.
pub fn text_of(buffer: &Buffer) -> String {
    buffer.content.chunks(usize::from(buffer.area.width).max(1)).map(row_text).collect()
}

fn row_text(row: &[Cell]) -> String {
    let mut text = String::new();
    let mut column = 0;
    while let Some(cell) = row.get(column) {
        text.push_str(cell.symbol());
        // A wide character covers the cells after it.
        column += usize::from(width(cell.symbol())).max(1);
    }
    format!("{}\n", text.trim_end())
}

/// Sends a read to the cluster.
pub async fn request(api: &dyn Api, read: Read) -> Result<Response, CallError> {
    let (read, built_ins) = match read {
        Read::InUse(read) => (*read, BuiltIns::InUse),
        read => (read, BuiltIns::All),
    };

    match read {
        Read::WhoAmI => api.call(WhoAmIRequest::new()).await.map(Response::WhoAmI),
        Read::List(query, at) => {
            // A short page is a lookup, which nobody scrolls through.
            let mut request = ListRequest::new(query, at);
            request.is_for_display = request.query.limit >= super::listing::PAGE_ROWS;
            built_ins.call(api, request).await.map(Response::List)
        }
        Read::ListAll(query, at, rows_max) => list_all(api, &query, Some(rows_max), &at, built_ins)
            .await
            .map(|listed| Response::ListAll(listed.items, listed.more)),
        Read::Get(id, at) => api.call(GetRequest::new(id, at)).await.map(Response::Get),
        Read::Names(ids, at) => Ok(Response::Names(crate::sentence::look_up(api, ids, &at).await)),
        Read::Watch(request) => api.call(request).await.map(Response::Watch),
        Read::Status => api.call(StatusRequest::new(false)).await.map(Response::Status),
        Read::FailedNodes => api.call(FailedNodesRequest::new()).await.map(Response::FailedNodes),
        Read::LastBackup => api.call(LastBackupRequest::new()).await.map(Response::LastBackup),
        Read::Versions => api.call(VersionsRequest::new()).await.map(Response::Versions),
        Read::Preview(request) => {
            api.call(request).await.map(|reply| Response::Preview(api.new_request_id(), reply))
        }
        Read::Forecast(request) => api.call(request).await.map(Box::new).map(Response::Forecast),
        Read::RunWarnings(id) => {
            let run = deferred::recall(api, id, api.default_at()).await?;
            Ok(Response::RunWarnings(run.map(|run| run.preview.warnings).unwrap_or_default()))
        }
        Read::Lookup(lookup) => lookup.resolve(api).await.map(Response::Lookup),
        Read::Explain(request) => {
            api.call(ExplainRequest::new(request)).await.map(Response::Explain)
        }
        Read::WhoCan(request) => api.call(request).await.map(Response::WhoCan),
        Read::Audit(query) => api.call(query).await.map(Response::Audit),
        Read::History(query) => {
            crate::cli::audit::history::read(api, query).await.map(Box::new).map(Response::History)
        }
        Read::RightHistory(right, query) => crate::cli::audit::rights::read(api, &right, query)
            .await
            .map(Box::new)
            .map(Response::History),
        Read::Summaries(request) => api.call(request).await.map(Response::Summaries),
        Read::Tenures(request, period, limit) => {
            crate::cli::tenures::read(api, request, period, limit).await.map(Response::Tenures)
        }
        Read::Hours(request) => api.call(request).await.map(Response::Hours),
        Read::ScheduleObjects(request) => api.call(request).await.map(Response::ScheduleObjects),
        Read::Follower(request) => api.call(request).await.map(Box::new).map(Response::Follower),
        Read::OfflineAccess(request) => api.call(request).await.map(Response::Followers),
        Read::Followers(request) => api.call(request).await.map(Response::Followers),
        Read::ZoneGroups(request) => api.call(request).await.map(Response::ZoneGroups),
        Read::ActionMatrix(request) => api.call(request).await.map(Response::ActionMatrix),
        Read::Actions(request) => api.call(request).await.map(Response::Actions),
        Read::AuditEntry(revision) => api
            .call(AuditEntryRequest::new(revision))
            .await
            .map(|entry| Response::AuditEntry(Box::new(entry))),

        Read::Matrix(request) => {
            built_ins.call(api, request).await.map(Box::new).map(Response::Matrix)
        }
        Read::MatrixFile(source) => {
            let MatrixSource { org, file, layout, choices } = *source;
            let step = crate::cli::import::matrix::compare(api, org, &file, &layout, &choices);
            Box::pin(step).await.map(Box::new).map(Response::MatrixFile)
        }
        Read::Holders(request) => {
            let reply = api.call(request.clone()).await?;
            let hidden = crate::cli::count_hidden(api, request, &reply).await?;
            Ok(Response::Holders(Box::new(reply), hidden.unwrap_or(0)))
        }
        Read::RevisionAt(request) => {
            api.call(request).await.map(Box::new).map(Response::RevisionAt)
        }
        Read::DecisionHistory(request) => {
            api.call(request).await.map(Box::new).map(Response::DecisionHistory)
        }
        Read::Denials(request) => api.call(request).await.map(Box::new).map(Response::Denials),
        Read::Rights(request) => {
            rights::load(api, request).await.map(Box::new).map(Response::Rights)
        }
        Read::Usage(request) => read_usage(api, request).await.map(Response::Usage),
        Read::Suggest(request) => match api.call(request).await {
            Err(CallError::Api(error)) if error.code == ApiError::NOT_FOUND => {
                Ok(Response::NoSuggestion(error.message))
            }
            result => result.map(Box::new).map(Response::Suggest),
        },
        Read::GroupUsage(request) => api.call(request).await.map(Response::GroupUsage),
        Read::Attachments(request) => {
            attachments::read_all(api, request).await.map(Response::Attachments)
        }
        // A request for the rules of one org without a limit reads all pages.
        Read::Rules(RowsRequest { org: Some(org), filter, max: 0, at, .. }) => {
            rows::read_all(api, &org, filter, at).await.map(Response::Rules)
        }
        Read::Rules(request) => api.call(request).await.map(Response::Rules),
        Read::PlacedMembers(request) => api.call(request).await.map(Response::PlacedMembers),
        Read::Reviews(request) => api.call(request).await.map(Response::Reviews),
        Read::Review(request, limit) => {
            let pages = bailiwick_admin::reviews::read(|request| api.call(request), request, limit);
            pages.await.map(Box::new).map(Response::Review)
        }
        Read::Directories(request) => api.call(request).await.map(Response::Directories),
        Read::Schedules(request) => api.call(request).await.map(Response::Schedules),
        Read::TimeZones(request) => {
            crate::cli::instants::time_zones(api, request).await.map(Response::TimeZones)
        }
        Read::Abilities(request) => api.call(request).await.map(Box::new).map(Response::Abilities),
        Read::Overview(request) => {
            built_ins.call(api, request).await.map(Box::new).map(Response::Overview)
        }
        Read::Lint(org) => built_ins.call(api, LintRequest::new(org)).await.map(Response::Lint),
        Read::Profiles => api.profiles().map(Response::Profiles),
        Read::Connect(common) => {
            switch::connect(api, &common).await.map(Box::new).map(Response::Connected)
        }
        Read::Directory(path) => Ok(Response::Directory(list_directory(&path))),
        // Command lines are answered on a thread of their own.
        Read::Answer(_) | Read::InUse(_) => {
            Err(CallError::Refused("internal error: invalid read request".to_owned()))
        }
    }
}

/// Lists a directory for path completion. One that can't be read has nothing to suggest.
fn list_directory(path: &str) -> Vec<String> {
    const ENTRIES_MAX: usize = 5_000;
    let path = if path.is_empty() { "." } else { path };
    let Ok(entries) = std::fs::read_dir(path) else { return Vec::new() };

    let mut names: Vec<String> =
        entries.flatten().take(ENTRIES_MAX).filter_map(entry_name).collect();
    names.sort();
    names
}

/// The name of a directory entry, with a slash if it is a directory; none if it is not UTF-8.
fn entry_name(entry: std::fs::DirEntry) -> Option<String> {
    let slash = if entry.path().is_dir() { "/" } else { "" };
    Some(entry.file_name().into_string().ok()? + slash)
}

/// Reads pages of usage until there are enough rows. A page can be empty and still have a
/// successor.
async fn read_usage(api: &dyn Api, request: UsageRequest) -> Result<UsageReply, CallError> {
    let mut all = api.call(request.clone()).await?;
    while all.next.is_some() && all.rows.len() < PAGE_ROWS_MAX {
        let page = api.call(UsageRequest { cursor: all.next.take(), ..request.clone() }).await?;
        all.rows.extend(page.rows);
        all.windows.extend(page.windows);
        all.silent.extend(page.silent);
        all.next = page.next;
        all.since = all.since.max(page.since);
    }

    all.silent.sort_unstable();
    all.silent.dedup();
    Ok(all)
}
