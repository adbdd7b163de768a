//! The index gives the same answers as the reference evaluator, whether it was built at once or
//! updated change by change.

use std::sync::Arc;

use bailiwick_decide::index::Index;
use bailiwick_decide::{decide, decide_batch, evaluate};
use bailiwick_fixtures::scenes::*;
use bailiwick_model::object::Object;
use bailiwick_model::state::State;
use proptest::collection::vec;
use proptest::prelude::*;

/// Questions about calls by stores and tills, and other questions about any subject.
type Questions = (Vec<Question>, Vec<Inquiry>);

/// Compares the answers to all questions, and to the first paths for every subject, one by one and
/// as a batch.
fn same_answers(
    state: &State,
    index: &Index,
    (questions, inquiries): &Questions,
) -> Result<(), TestCaseError> {
    let mut all = questions.clone();
    for question in questions.iter().take(2) {
        all.extend(subjects().into_iter().map(|subject| Question { subject, ..question.clone() }));
    }
    let mut any = inquiries.clone();
    for inquiry in inquiries.iter().take(4) {
        any.extend(people().into_iter().map(|subject| Inquiry {
            call: Question { subject, ..inquiry.call.clone() },
            ..inquiry.clone()
        }));
    }
    // A batch may have only one kind of question at first, and others later.
    let mut requests: Vec<_> = all.iter().map(Question::request).collect();
    requests.extend(any.iter().map(Inquiry::request));
    requests.extend(all.iter().take(3).map(Question::request));
    let mut batch = Vec::new();
    decide_batch(index, &requests, &mut batch);
    prop_assert_eq!(batch.len(), requests.len());
    for (request, batched) in requests.iter().zip(batch) {
        let expected = evaluate::decide(state, request);
        prop_assert_eq!(decide(index, request), expected, "{:?}", request);
        prop_assert_eq!(batched, expected, "in a batch: {:?}", request);
    }
    Ok(())
}

/// The object with another description or name, if it is of a kind that users can hold.
fn relabelled(mut object: Object) -> Option<Object> {
    let text = Arc::<str>::from("edited");
    match &mut object {
        Object::Scope(scope) => Arc::make_mut(scope).description = text,
        Object::Entity(entity) => Arc::make_mut(entity).name = text.parse().unwrap(),
        Object::Control(control) => Arc::make_mut(control).description = text,
        Object::UserGroup(group) => Arc::make_mut(group).description = text,
        Object::Set(set) => Arc::make_mut(set).description = text,
        Object::Role(role) => Arc::make_mut(role).description = text,
        _other => return None,
    }
    Some(object)
}

proptest! {
    #[test]
    fn a_new_description_rebuilds_no_holder(
        mut state in state(),
        questions in (vec(question(), 1..12), vec(inquiry(), 4..24)),
    ) {
        let mut index = Index::build(&state);
        let written = index.written();

        let acts: Vec<Act> = state.objects().filter_map(relabelled).map(Act::Put).collect();
        let changes = play(&mut state, &acts);
        index.apply(&state, &changes);

        // Each change counts as one record itself.
        prop_assert_eq!(index.written() - written, changes.len() as u64);
        same_answers(&state, &index, &questions)?;
    }

    #[test]
    fn an_index_built_answers_as_the_reference(state in state(), questions in (vec(question(), 1..40), vec(inquiry(), 4..40))) {
        same_answers(&state, &Index::build(&state), &questions)?;
    }

    #[test]
    fn an_index_advanced_answers_as_one_rebuilt(
        mut state in state(),
        batches in vec(vec(act(), 0..8), 1..8),
        questions in (vec(question(), 1..12), vec(inquiry(), 4..24)),
    ) {
        let mut index = Index::build(&state);
        for acts in &batches {
            let (state_before, index_before) = (state.clone(), index.clone());
            let changes = play(&mut state, acts);
            index.apply(&state, &changes);
            same_answers(&state, &index, &questions)?;
            same_answers(&state, &Index::build(&state), &questions)?;
            // Older views keep their answers.
            same_answers(&state_before, &index_before, &questions)?;
            // Applying the same changes twice has no further effect, on the state and on the index.
            index.apply(&state, &changes);
            same_answers(&state, &index, &questions)?;
        }
    }

    #[test]
    fn an_index_advanced_from_nothing_answers_as_one_built(state in state(), questions in (vec(question(), 1..12), vec(inquiry(), 4..24))) {
        let mut advanced = Index::build(&State::default());
        let mut so_far = State::default();
        for object in state.objects() {
            let changes = play(&mut so_far, &[Act::Put(object)]);
            advanced.apply(&so_far, &changes);
        }
        same_answers(&state, &advanced, &questions)?;
    }
}
