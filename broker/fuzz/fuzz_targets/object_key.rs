#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| barnabas_fuzz::object_key::run(data));
