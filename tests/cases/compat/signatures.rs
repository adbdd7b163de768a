//! Macros that compile only while an item of the public API has the given definition.

use std::marker::PhantomData;

/// Names the type of a value, without the coercions that a `let` with a type would allow.
pub fn type_of<T>(_: &T) -> PhantomData<T> {
    PhantomData
}

/// The items can be imported by these paths.
macro_rules! paths {
    ($($path:path),+) => { $(use $path as _;)+ };
}

/// The struct has exactly these fields, so a literal of it compiles.
macro_rules! literal {
    ($name:path { $($field:tt: $type:ty),* }) => {
        const _: fn($name) -> $name = |value| {
            $(
                let found = $crate::compat::signatures::type_of(&value.$field);
                let _: std::marker::PhantomData<$type> = found;
            )*
            $name { $($field: value.$field),* }
        };
    };
}

/// The enum has exactly these variants and fields, so an exhaustive match of it compiles.
macro_rules! variants {
    ($name:ty { $($variant:ident $({ $($field:tt: $type:ty),* })?),* }) => {
        const _: fn($name) = |value| {
            type Enum = $name;
            match &value {
                $(Enum::$variant $({ $($field: _),* })? => {})*
            }
            $($($(
                if let Enum::$variant { $field: field, .. } = &value {
                    let found = $crate::compat::signatures::type_of(field);
                    let _: std::marker::PhantomData<$type> = found;
                }
            )*)?)*
        };
    };
}

/// The struct, which has further fields or may gain some, has these public fields.
macro_rules! fields {
    ($name:ty { $($field:tt: $type:ty),* }) => {
        const _: fn($name) = |value| {
            $(
                let found = $crate::compat::signatures::type_of(&value.$field);
                let _: std::marker::PhantomData<$type> = found;
            )*
        };
    };
}

/// The enum, which may gain variants, has these variants and fields.
macro_rules! some_variants {
    ($name:ty { $($variant:ident $({ $($field:tt: $type:ty),* })?),* }) => {
        const _: fn($name) = |value| {
            type Enum = $name;
            $(
                if let Enum::$variant { $($($field: _,)*)? .. } = &value {}
                $($(
                    if let Enum::$variant { $field: field, .. } = &value {
                        let found = $crate::compat::signatures::type_of(field);
                        let _: std::marker::PhantomData<$type> = found;
                    }
                )*)?
            )*
        };
    };
}

/// The function or method can be called like this. The future of an `async` one is `Send`.
macro_rules! function {
    (async $($name:ident)::+($($argument:ident: $type:ty),*) -> $output:ty) => {
        const _: () = {
            fn _call($($argument: $type),*) {
                let _: &(dyn Future<Output = $output> + Send) = &$($name)::+($($argument),*);
            }
        };
    };
    ($($name:ident)::+($($argument:ident: $type:ty),*) -> $output:ty) => {
        const _: () = {
            fn _call($($argument: $type),*) {
                let _: $output = $($name)::+($($argument),*);
            }
        };
    };
}

/// The constant has this type.
macro_rules! constant {
    ($name:path: $type:ty) => {
        const _: $type = $name;
    };
}

/// The type implements these traits.
macro_rules! traits {
    ($name:ty: $($bound:path),*) => {
        const _: () = {
            const fn implements<T: $($bound +)*>() {}
            implements::<$name>();
        };
    };
}
