//! The progress of one write, as a pure state machine over replies and failures.
//!
//! It tracks whether the request may have been proposed. Until then, a failure is an error, and
//! nothing has changed. Afterwards, only an outcome ends the write, and a timeout gives the outcome
//! `Unknown`. Resending is always safe, because each request ID is applied at most once.

use bailiwick_model::ids::{RequestId, Revision};
use bailiwick_model::outcome::RejectionCode;
use bailiwick_rpc::api::{ApiError, OutcomeReply, Receipt, RejectionBody, SubmitReply};

/// The outcome of a write. Do not treat `Unknown` as either success or failure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum WriteOutcome {
    /// The change is in effect.
    Committed(Committed),
    /// The change was rejected, and had no effect.
    Rejected(RejectionBody),
    /// The change may have been applied, or may still be. Query its outcome by its request ID, or
    /// submit it again with the same ID.
    Unknown {
        /// The request ID of the change.
        request_id: RequestId,
        /// Why the outcome is unknown.
        message: String,
    },
}

/// A change that is in effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Committed {
    /// The request ID of the change.
    pub request_id: RequestId,
    /// Lets a read on any node see this write.
    pub receipt: Receipt,
    /// The revision from which the change is in effect.
    pub revision: Revision,
    /// Whether the command changed any object.
    pub changed: bool,
    /// Side effects and likely mistakes. The change was made regardless.
    pub warnings: Vec<String>,
}

/// The result of the last step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Heard {
    /// A node replied to the request.
    Answer(SubmitReply),
    /// A node replied to the query for the outcome.
    Outcome(OutcomeReply),
    /// A node answered with an error.
    Error(ApiError),
    /// No node processed the message, because the connection failed or the node did not admit it.
    NotSent(String),
    /// A node may have processed the message, because the connection broke or the reply timed out.
    Lost(String),
    /// The deadline has passed.
    TimeIsUp,
}

/// What to do next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Next {
    /// Send the request, always with the same ID.
    Send,
    /// Query any node for the outcome.
    AskOutcome,
    /// The write has ended with this outcome.
    Done(WriteOutcome),
    /// The write has ended, and changed nothing.
    NotMade(NotMade),
}

/// Why a write failed without any effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NotMade {
    /// A node refused the request before it proposed anything.
    Refused(ApiError),
    /// No node accepted the request before time ran out.
    NotSent(String),
}

/// One write in progress.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Write {
    request_id: RequestId,
    /// Whether some node may have proposed it.
    maybe: bool,
    /// Whether the call in progress is the query for the outcome, rather than the request.
    asking: bool,
    /// Why a copy of the request was refused as a conflict, after an earlier copy may have been
    /// proposed.
    conflict: Option<String>,
    last: NotMade,
    /// The last error from a node, which explains a timeout better than the retry that it cut off.
    refusal: Option<String>,
}

impl Write {
    /// Creates the state of a write that has not been sent.
    pub fn new(request_id: RequestId) -> Self {
        Self {
            request_id,
            maybe: false,
            asking: false,
            conflict: None,
            refusal: None,
            last: NotMade::NotSent("the request was not sent to any node".to_owned()),
        }
    }

    /// Returns whether a node may have proposed the request. If so, the write cannot end with
    /// [`Next::NotMade`].
    pub fn may_have_happened(&self) -> bool {
        self.maybe
    }

    /// Handles the result of the last step, and returns the next one.
    pub fn on(&mut self, heard: Heard) -> Next {
        match heard {
            // A node may refuse a conflict before it proposes anything, which says nothing of an
            // earlier copy: that may be what this one conflicts with.
            Heard::Answer(SubmitReply::Rejected(no))
                if self.maybe && no.code == RejectionCode::Conflict.as_str() =>
            {
                self.conflict = Some(no.message);
                self.ask()
            }
            Heard::Answer(reply) | Heard::Outcome(OutcomeReply::Known(reply)) => {
                self.replied(reply)
            }
            // The write wasn't applied when the node looked, but it may still be in progress.
            // Sending it again is safe, as its id applies once.
            Heard::Outcome(OutcomeReply::NotApplied) => match &self.conflict {
                Some(message) => self.unknown(message),
                None => self.send(),
            },
            Heard::Outcome(OutcomeReply::Expired) => {
                self.unknown("the outcome has expired: check whether the change was applied")
            }
            Heard::Error(error) => self.refused(error),
            Heard::NotSent(cause) => {
                self.last = NotMade::NotSent(cause);
                if self.asking { self.ask() } else { self.send() }
            }
            Heard::Lost(cause) => {
                // A lost question for the outcome leaves this as it was.
                self.maybe = self.maybe || !self.asking;
                self.last = NotMade::NotSent(cause);
                self.ask()
            }
            Heard::TimeIsUp if self.maybe => {
                let message = format!("timed out waiting for the outcome: {}", self.last_words());
                self.unknown(&message)
            }
            Heard::TimeIsUp => Next::NotMade(self.last.clone()),
        }
    }

    fn replied(&mut self, reply: SubmitReply) -> Next {
        match reply {
            SubmitReply::Committed { receipt, revision, changed, warnings } => {
                let request_id = self.request_id;
                Next::Done(WriteOutcome::Committed(Committed {
                    request_id,
                    receipt,
                    revision,
                    changed,
                    warnings,
                }))
            }
            // That the id is too old, or too new, doesn't say what an earlier copy of the request
            // did, or will do.
            SubmitReply::Rejected(no)
                if self.maybe
                    && [RejectionCode::RequestExpired, RejectionCode::RequestAhead]
                        .iter()
                        .any(|code| no.code == code.as_str()) =>
            {
                self.unknown(&no.message)
            }
            SubmitReply::Rejected(no) => Next::Done(WriteOutcome::Rejected(no)),
            SubmitReply::Unknown { message } => {
                self.maybe = true;
                self.last = NotMade::NotSent(message);
                self.ask()
            }
        }
    }

    fn refused(&mut self, error: ApiError) -> Next {
        let passing = is_passing(&error);
        let certain = !self.maybe;
        self.refusal = Some(error.to_string());
        self.last = NotMade::Refused(error);
        match (passing, certain) {
            // Nothing was proposed by this node; it or another may do so in a while.
            (true, _) if self.asking => self.ask(),
            (true, _) => self.send(),
            (false, true) => Next::NotMade(self.last.clone()),
            // This copy was refused, but an earlier one may have been proposed. Its outcome can
            // still be asked for, unless it is that question which was refused.
            (false, false) if self.asking => {
                let message = format!("cannot query the outcome: {}", self.last_words());
                self.unknown(&message)
            }
            (false, false) => self.ask(),
        }
    }

    fn send(&mut self) -> Next {
        self.asking = false;
        Next::Send
    }

    fn ask(&mut self) -> Next {
        // A request that was certainly never proposed has no outcome to ask for.
        if !self.maybe {
            return self.send();
        }
        self.asking = true;
        Next::AskOutcome
    }

    fn unknown(&self, message: &str) -> Next {
        Next::Done(WriteOutcome::Unknown {
            request_id: self.request_id,
            message: message.to_owned(),
        })
    }

    fn last_words(&self) -> String {
        match &self.last {
            NotMade::Refused(error) => error.to_string(),
            NotMade::NotSent(cause) => match &self.refusal {
                Some(refusal) => format!("{cause} (an earlier attempt failed: {refusal})"),
                None => cause.clone(),
            },
        }
    }
}

/// Whether a retry may succeed. These errors all mean that nothing was proposed.
pub fn is_passing(error: &ApiError) -> bool {
    [ApiError::UNAVAILABLE, ApiError::OVERLOADED, ApiError::BEHIND].contains(&error.code.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn committed() -> SubmitReply {
        SubmitReply::Committed {
            receipt: Receipt("demo.1.7".into()),
            revision: Revision(7),
            changed: true,
            warnings: vec![],
        }
    }

    fn rejected(code: &str) -> SubmitReply {
        SubmitReply::Rejected(RejectionBody { code: code.into(), ..RejectionBody::default() })
    }

    fn is_unknown(next: &Next) -> bool {
        matches!(next, Next::Done(WriteOutcome::Unknown { .. }))
    }

    #[test]
    fn a_lost_answer_is_asked_for_and_never_guessed() {
        let mut w = Write::new(RequestId(1));
        assert_eq!(w.on(Heard::Lost("connection reset".into())), Next::AskOutcome);
        assert!(is_unknown(&w.clone().on(Heard::TimeIsUp)));
        assert_eq!(
            w.on(Heard::Outcome(OutcomeReply::NotApplied)),
            Next::Send,
            "the same id makes it safe"
        );
        assert!(is_unknown(&w.clone().on(Heard::TimeIsUp)), "not applied yet isn't never");
        assert!(matches!(w.on(Heard::Answer(committed())), Next::Done(WriteOutcome::Committed(_))));
    }

    #[test]
    fn a_timeout_names_the_error_of_an_earlier_attempt() {
        let mut write = Write::new(RequestId(1));
        write.on(Heard::Error(ApiError::new(ApiError::UNAVAILABLE, "overtaken")));
        write.on(Heard::Lost("request timed out".into()));

        let Next::Done(WriteOutcome::Unknown { message, .. }) = write.on(Heard::TimeIsUp) else {
            panic!("the outcome must be unknown");
        };
        assert!(message.contains("overtaken"), "{message}");
    }

    #[test]
    fn what_was_never_proposed_is_an_error_and_not_unknown() {
        let mut w = Write::new(RequestId(1));
        assert_eq!(w.on(Heard::NotSent("connection refused".into())), Next::Send);
        assert_eq!(
            w.on(Heard::Error(ApiError::new(ApiError::UNAVAILABLE, "no leader"))),
            Next::Send
        );
        assert!(!w.may_have_happened());
        assert!(matches!(w.on(Heard::TimeIsUp), Next::NotMade(NotMade::Refused(_))));
        let bad = Heard::Error(ApiError::new(ApiError::BAD_REQUEST, "no such field"));
        assert!(matches!(Write::new(RequestId(1)).on(bad), Next::NotMade(NotMade::Refused(_))));
    }

    #[test]
    fn a_refusal_after_a_loss_is_no_proof() {
        let mut w = Write::new(RequestId(1));
        w.on(Heard::Lost("reset".into()));
        w.on(Heard::Outcome(OutcomeReply::NotApplied));
        let forbidden = || Heard::Error(ApiError::new(ApiError::FORBIDDEN, "revoked"));
        assert_eq!(w.on(forbidden()), Next::AskOutcome);
        assert!(is_unknown(&w.on(forbidden())));
    }

    #[test]
    fn too_old_is_a_no_only_if_nothing_went_before() {
        let expired = || Heard::Answer(rejected("request_expired"));
        assert!(matches!(
            Write::new(RequestId(1)).on(expired()),
            Next::Done(WriteOutcome::Rejected(_))
        ));
        let mut w = Write::new(RequestId(1));
        w.on(Heard::Lost("reset".into()));
        assert!(is_unknown(&w.on(expired())));
    }

    /// What the network and the cluster do to one message.
    #[derive(Clone, Copy, Debug)]
    enum Fate {
        Answered,
        AnswerLost,
        LateApply,
        NotSent,
        Unavailable,
        Forbidden,
        SaidUnknown,
    }

    fn fates() -> impl Strategy<Value = Vec<Fate>> {
        use Fate::*;
        let one = prop_oneof![
            Just(Answered),
            Just(AnswerLost),
            Just(LateApply),
            Just(NotSent),
            Just(Unavailable),
            Just(Forbidden),
            Just(SaidUnknown)
        ];
        proptest::collection::vec(one, 0..12)
    }

    proptest! {
        /// Against a cluster of one bit: what the machine claims is what happened, whatever is lost
        /// on the way.
        #[test]
        fn no_claim_is_ever_wrong(fates in fates(), rejects in any::<bool>()) {
            let mut w = Write::new(RequestId(1));
            let (mut proposed, mut done) = (false, None::<SubmitReply>);
            let reply = if rejects { rejected("forbidden") } else { committed() };
            let mut next = Next::Send;
            for fate in fates {
                let apply = |done: &mut Option<SubmitReply>| { done.get_or_insert_with(|| reply.clone()).clone() };
                let heard = match (&next, fate) {
                    (Next::Done(_) | Next::NotMade(_), _) => break,
                    (Next::Send, Fate::Answered) => { proposed = true; Heard::Answer(apply(&mut done)) }
                    (Next::Send, Fate::AnswerLost) => { proposed = true; apply(&mut done); Heard::Lost("lost".into()) }
                    (Next::Send, Fate::LateApply) => { proposed = true; Heard::Lost("late".into()) }
                    (Next::Send, Fate::SaidUnknown) => { proposed = true; Heard::Answer(SubmitReply::Unknown { message: "leader gone".into() }) }
                    (Next::AskOutcome, Fate::Answered) => Heard::Outcome(done.clone().map_or(OutcomeReply::NotApplied, OutcomeReply::Known)),
                    (Next::AskOutcome, Fate::AnswerLost | Fate::LateApply | Fate::SaidUnknown) => Heard::Lost("lost".into()),
                    (_, Fate::NotSent) => Heard::NotSent("refused".into()),
                    (_, Fate::Unavailable) => Heard::Error(ApiError::new(ApiError::UNAVAILABLE, "")),
                    (_, Fate::Forbidden) => Heard::Error(ApiError::new(ApiError::FORBIDDEN, "")),
                };
                next = w.on(heard);
            }
            if matches!(next, Next::Send | Next::AskOutcome) {
                next = w.on(Heard::TimeIsUp);
            }
            match next {
                Next::NotMade(_) => prop_assert!(!proposed, "it claims that nothing was proposed"),
                Next::Done(WriteOutcome::Committed(_)) => prop_assert!(done.is_some() && !rejects),
                Next::Done(WriteOutcome::Rejected(_)) => prop_assert!(done.is_some() && rejects),
                Next::Done(WriteOutcome::Unknown { request_id, .. }) => prop_assert!(proposed && request_id == RequestId(1)),
                Next::Send | Next::AskOutcome => prop_assert!(false, "time is up"),
            }
        }
    }
}
