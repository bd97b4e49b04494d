//! The syntax in which reasons are declared.

/// Declares reasons as constants of `Reason`, in the tables of the reference page:
///
/// ```text
/// "Heading", "Optional introduction." {
///     NewReason, [ReasonDeclaredElsewhere]: "Meaning.", "Remedy, unless all is well.";
/// }
/// ```
///
/// The texts are Markdown, with links relative to the page.
macro_rules! reasons {
    ($(
        $heading:literal $(, $introduction:literal)? {
            $($($name:tt),+: $meaning:literal $(, $remedy:literal)?;)+
        }
    )+) => {
        use super::{Name, Reason};

        #[expect(non_upper_case_globals, reason = "spelled as users see them")]
        impl Reason {
            $($($(reasons!(@declare $name);)+)+)+
        }

        pub(super) const DECLARED: &[Reason] = &[$($($(reasons!(@value $name),)+)+)+];

        #[cfg(test)]
        pub(super) const TABLES: &[super::table::Table] = &[$(super::table::Table {
            heading: $heading,
            introduction: concat!($($introduction)?),
            rows: &[$(super::table::Row {
                reasons: &[$(reasons!(@value $name)),+],
                meaning: $meaning,
                remedy: concat!($($remedy)?),
            }),+],
        }),+];
    };
    (@declare [$name:ident]) => {};
    (@declare $name:ident) => {
        pub(crate) const $name: Self = Self(Name::Declared(&stringify!($name)));
    };
    (@value [$name:ident]) => { Reason::$name };
    (@value $name:ident) => { Reason::$name };
}

pub(super) use reasons;

/// A section of the reference page.
#[cfg(test)]
pub(super) struct Table {
    pub heading: &'static str,
    pub introduction: &'static str,
    pub rows: &'static [Row],
}

/// Reasons that share a meaning and a remedy.
#[cfg(test)]
pub(super) struct Row {
    pub reasons: &'static [super::Reason],
    pub meaning: &'static str,
    pub remedy: &'static str,
}
