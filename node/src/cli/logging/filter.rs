//! Selects the lines of the log. The filter can be replaced while the process runs.

use tracing::level_filters::LevelFilter;
use tracing::warn;
use tracing_subscriber::{EnvFilter, Registry, reload};

/// The levels of libraries, unless the filter names a level for all targets. A single late
/// heartbeat is no reason for a warning. Calls that time out are for the caller to report.
const LIBRARIES: &str = "openraft=warn,openraft::core::heartbeat=error,tarpc=warn,\
    tarpc::server::in_flight_requests=off,tarpc::client::in_flight_requests=off,rustls=warn";
/// What the names of the targets that log begin with.
const TARGETS: [&str; 7] = ["bailiwick", "openraft", "tarpc", "rustls", "hyper", "h2", "reqwest"];

/// The filter of this process.
pub struct Filter {
    /// The flag or variable, which overrides the configuration file.
    flag: Option<String>,
    handle: reload::Handle<EnvFilter, Registry>,
}

impl Filter {
    /// Returns the layer that filters events, and the means to change it.
    pub(super) fn new(flag: Option<String>) -> (reload::Layer<EnvFilter, Registry>, Self) {
        let (layer, handle) = reload::Layer::new(EnvFilter::new("warn"));
        (layer, Self { flag: flag.filter(|flag| !flag.is_empty()), handle })
    }

    /// Applies the filter of the command line, or else the configured one, or else the default.
    pub fn apply(&self, configured: Option<&str>) -> Result<(), String> {
        let text = self.flag.as_deref().or(configured);
        let filter = EnvFilter::try_new(complete(text)).map_err(|error| {
            format!("invalid --log filter `{}`: {error}", text.unwrap_or_default())
        })?;
        self.handle.reload(filter).map_err(|error| error.to_string())?;
        for word in unknown_words(text.unwrap_or_default()) {
            warn!(
                word,
                "the log filter has an unknown word: use error, warn, info, debug or trace"
            );
        }
        Ok(())
    }
}

/// Adds a level for all targets to a filter that has none, so that a typo cannot silence the log.
fn complete(text: Option<&str>) -> String {
    match text {
        None => format!("info,{LIBRARIES}"),
        Some(text) if text.split(',').any(is_level) => text.to_owned(),
        Some(text) => format!("warn,{LIBRARIES},{text}"),
    }
}

/// The directives that are a single word, but neither a level nor a target.
fn unknown_words(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').filter(|word| {
        let is_target = TARGETS.iter().any(|target| word.starts_with(target));
        !(word.is_empty() || word.contains(['=', '[', ':']) || is_level(word) || is_target)
    })
}

fn is_level(word: &str) -> bool {
    !word.is_empty() && word.parse::<LevelFilter>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_explicit_level_hides_warnings() {
        for text in ["warning", "debgu", "openraft=debug", ""] {
            assert!(complete(Some(text)).starts_with("warn,"), "{text}");
        }
        for text in ["off", "ERROR", "openraft=debug,error"] {
            assert_eq!(complete(Some(text)), text);
        }
        let unknown = unknown_words("warning,bailiwick_node,tower=debug,,info,debgu");
        assert_eq!(unknown.collect::<Vec<_>>(), ["warning", "debgu"]);
    }
}
