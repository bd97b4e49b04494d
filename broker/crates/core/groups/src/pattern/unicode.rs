//! The Unicode classes of RE2J, restricted to ASCII. That is exact for topic names, and keeps the
//! Unicode tables out of the broker.

/// Placeholder for a class without ASCII characters. The byte never occurs in a topic name.
pub(super) const NOT_ASCII: &str = r"\x80";

/// The general categories and scripts that have no ASCII character.
const WITHOUT_ASCII: &str = "Cf Co Cs Lm Lo Lt M Mc Me Mn Nl No Pf Pi So Zl Zp \
    Arabic Armenian Avestan Balinese Bamum Batak Bengali Bopomofo Brahmi Braille Buginese Buhid \
    Canadian_Aboriginal Carian Cham Cherokee Coptic Cuneiform Cypriot Cyrillic Deseret Devanagari \
    Egyptian_Hieroglyphs Ethiopic Georgian Glagolitic Gothic Greek Gujarati Gurmukhi Han Hangul \
    Hanunoo Hebrew Hiragana Imperial_Aramaic Inherited Inscriptional_Pahlavi \
    Inscriptional_Parthian Javanese Kaithi Kannada Katakana Kayah_Li Kharoshthi Khmer Lao Lepcha \
    Limbu Linear_B Lisu Lycian Lydian Malayalam Mandaic Meetei_Mayek Mongolian Myanmar \
    New_Tai_Lue Nko Ogham Ol_Chiki Old_Italic Old_Persian Old_South_Arabian Old_Turkic Oriya \
    Osmanya Phags_Pa Phoenician Rejang Runic Samaritan Saurashtra Shavian Sinhala Sundanese \
    Syloti_Nagri Syriac Tagalog Tagbanwa Tai_Le Tai_Tham Tai_Viet Tamil Telugu Thaana Thai \
    Tibetan Tifinagh Ugaritic Unknown Vai Yi";

/// Returns the ASCII members of a class without brackets, or `None` if RE2J lacks the class.
pub(super) fn ascii_members(name: &str) -> Option<&'static str> {
    Some(match name {
        "Any" => r"\x00-\x7F",
        "Common" => r"\x00-@\[-`\{-\x7F",
        "C" | "Cc" => r"\x00-\x1F\x7F",
        "L" | "Latin" => "A-Za-z",
        "Ll" => "a-z",
        "Lu" => "A-Z",
        "N" | "Nd" => "0-9",
        "P" => r"!-#%-*,-/:;?@\[-\]_\{\}",
        "Pc" => "_",
        "Pd" => r"\-",
        "Pe" => r")\]\}",
        "Po" => r"!-#%-'*,./:;?@\\",
        "Ps" => r"(\[\{",
        "S" => r"$+<=>\^`|\~",
        "Sc" => "$",
        "Sk" => r"\^`",
        "Sm" => r"+<=>|\~",
        "Z" | "Zs" => " ",
        _ if WITHOUT_ASCII.split(' ').any(|class| class == name) => NOT_ASCII,
        _ => return None,
    })
}
