import DMDFiles
import DMDTensors

extension StudentGraph {
    /// The student as a file of C99 that needs only the math library. It is C++ too.
    ///
    /// The names in it begin with that of the file. `about` are lines for the comment at its top. The graph's
    /// conditions and examples are float64.
    package func cFile(named name: String, about: [String] = [], _ transform: ArrayTransform) -> [UInt8] {
        let stem = name.prefix { $0 != "." }.map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "_" }
        let prefix = (stem.first?.isLetter == true ? "" : "student_") + stem
        return CFile(self, prefix: prefix).bytes(name: name, about: about, transform)
    }
}

/// Writes a ``StudentGraph`` as C.
///
/// A result that others use more than once gets an array. The other operations are parts of longer expressions.
/// Results of long graphs take over the arrays of those that nobody reads any more.
private struct CFile {
    private let graph: StudentGraph
    private let prefix: String
    private let isStored: [Bool]
    /// The arrays that hold inputs, constants and stored results, and where in them these begin.
    private var places: [Int: (array: String, first: Int)] = [:]
    private var (conditionCount, noiseCount, callCount) = (0, 0, 0)
    private var code = ""
    private var stackNumbers = 0
    private var constants: [Float] = []
    private var constants64: [Double] = [0]
    /// Where the places of each `picked` begin in their table.
    private var pickedPlaces: [[Int]: Int] = [:]
    /// Several calls of a network share its weights, which the graph keeps in their places.
    private var blocks: [UnsafeMutablePointer<Float>: Int] = [:]
    private var placeTable = [0]
    private var weights = CWeights()
    /// The operation that reads each result last.
    private let lastReaders: [Int]
    /// The arrays on the stack, with the result that each holds now.
    private var arrays: [(name: String, holder: GraphValue)] = []

    /// Up to this many numbers on the stack, each result has an array of its own, which is easier to read.
    private static let ampleStackNumbers = 1 << 14

    init(_ graph: StudentGraph, prefix: String) {
        (self.graph, self.prefix, isStored) = (graph, prefix, Self.storedResults(of: graph))
        lastReaders = Self.lastReaders(in: graph, isStored: isStored)
        for (operation, value) in graph.operations {
            let (index, count) = (value.index, value.count)
            switch operation {
            case .input(let name): addInput(index, name, count)
            case .constant(let numbers) where count > 1 && !value.isFloat64:
                places[index] = ("\(prefix)_constants", add(constants: numbers.map(Float.init)))
            case .constant(let numbers) where count > 1:
                places[index] = ("\(prefix)_doubles", constants64.count)
                constants64 += numbers
            case .picked(let source, let all):
                let places = StudentGraph.Runs(all, of: source.count).places
                guard pickedPlaces[places] == nil else { break }
                pickedPlaces[places] = placeTable.count
                placeTable += places
            default: break
            }
            if isStored[index] { store(value) }
        }
        code += "    if (\(text(graph.status, "0")) == 1) return 1;\n"
        set("values", first: 0, to: graph.output)
        code += "    return (int)\(text(graph.status, "0"));\n"
    }

    private func operation(_ value: GraphValue) -> StudentGraph.Operation { graph.operations[value.index].operation }

    /// Which results need an array.
    private static func storedResults(of graph: StudentGraph) -> [Bool] {
        var uses = [Int](repeating: 0, count: graph.operations.count)
        var isStored = [Bool](repeating: false, count: graph.operations.count)
        func store(_ value: GraphValue) {
            switch graph.operations[value.index].operation {
            case .input, .constant: break
            case .part(let whole, _): store(whole)
            default: isStored[value.index] = true
            }
        }
        store(graph.output)
        store(graph.status)
        for (operation, result) in graph.operations {
            let (index, count) = (result.index, result.count)
            for value in operation.operands {
                uses[value.index] += 1
                // A single number that enters into many is computed once.
                if uses[value.index] > 1 || value.count == 1 && count > 1 { store(value) }
            }
            switch operation {
            case .linear, .product, .reduced, .repeated, .convolution:
                operation.operands.forEach(store)
                isStored[index] = true
            case .picked(let value, let places):
                store(value)
                if StudentGraph.Runs(places, of: value.count).length > 1 { isStored[index] = true }
            case .joined: isStored[index] = true
            default: break
            }
        }
        return isStored
    }

    /// An operation without an array is computed where it is read.
    private static func lastReaders(in graph: StudentGraph, isStored: [Bool]) -> [Int] {
        var readers = Array(graph.operations.indices)
        (readers[graph.output.index], readers[graph.status.index]) = (.max, .max)
        for index in graph.operations.indices.reversed() {
            for value in graph.operations[index].operation.operands {
                readers[value.index] = max(readers[value.index], isStored[index] ? index : readers[index])
            }
        }
        return readers
    }

    private mutating func addInput(_ index: Int, _ name: String, _ count: Int) {
        if name == "conditions" {
            places[index] = (name, 0)
            conditionCount = count
        } else {
            places[index] = ("noise", noiseCount)
            noiseCount += count
            callCount += 1
        }
    }

    /// Adds numbers to the table of constants, and returns their place. Layers read sixteen at a time.
    private mutating func add(constants numbers: [Float]) -> Int {
        defer { constants += numbers + [Float](repeating: 0, count: -numbers.count & 15) }
        return constants.count
    }

    /// Writes the statements that compute a result into an array of its own.
    private mutating func store(_ value: GraphValue) {
        let name = array(for: value)
        defer { places[value.index] = (name, 0) }
        switch operation(value) {
        case .joined(let parts):
            for (part, own) in zip(parts, parts.map(\.count).consecutiveRanges) {
                set(name, first: own.lowerBound, to: part)
            }
        case .linear(let input, let weight, let bias):
            let (outputs, inputs) = (weight.shape[0], weight.shape[1])
            let bias = add(constants: bias?.elements ?? [Float](repeating: 0, count: outputs))
            let block = blocks[weight.pointer] ?? weights.add(weight)
            blocks[weight.pointer] = block
            let layer = "\(prefix)_linear(\(block), \(prefix)_constants + \(bias)"
            if input.count == inputs {
                code += "    \(layer), \(start(of: input)), \(inputs), \(name), \(outputs));\n"
            } else {
                code += """
                        for (i = 0; i < \(input.count / inputs); ++i) {
                            float x[\(Self.padded(inputs))] = {0}, y[\(Self.padded(outputs))];
                            for (int j = 0; j < \(inputs); ++j) x[j] = \(text(input, "i * \(inputs) + j"));
                            \(layer), x, \(inputs), y, \(outputs));
                            for (int j = 0; j < \(outputs); ++j) \(name)[i * \(outputs) + j] = y[j];
                        }

                    """
            }
        case .convolution(let image, let weight, let window): convolve(image, weight, window, into: name)
        case .picked(let source, let places) where StudentGraph.Runs(places, of: source.count).length > 1:
            let runs = StudentGraph.Runs(places, of: source.count)
            code += """
                    for (i = 0; i < \(runs.places.count); ++i) {
                        const int first = \(runs.length) * \(prefix)_places[\(Self.sum("i", pickedPlaces[runs.places] ?? 0))];
                        for (int j = 0; j < \(runs.length); ++j) \(name)[i * \(runs.length) + j] = \(text(source, "first + j"));
                    }

                """
        case .product(let a, let b, let rows, let inner, let columns):
            code += """
                    for (i = 0; i < \(value.count / columns); ++i) {
                        float y[\(columns)] = {0};
                        for (int k = 0; k < \(inner); ++k) {
                            const float x = \(text(a, "i * \(inner) + k"));
                            const float *row = \(start(of: b)) + (i / \(rows) * \(inner) + k) * \(columns);
                            for (int j = 0; j < \(columns); ++j) y[j] += x * row[j];
                        }
                        for (int j = 0; j < \(columns); ++j) \(name)[i * \(columns) + j] = y[j];
                    }

                """
        case .reduced(let reduction, let runs, let length):
            let next = text(runs, "i * \(length) + j")
            code += """
                    for (i = 0; i < \(value.count); ++i) {
                        float y = \(text(runs, "i * \(length)"));
                        for (int j = 1; j < \(length); ++j) \(reduction == .sum ? "y += \(next)" : "y = \(next) > y ? \(next) : y");
                        \(name)[i] = y;
                    }

                """
        case .repeated(let numbers, let each, let times):
            code += """
                    for (i = 0; i < \(times); ++i)
                        for (int j = 0; j < \(numbers.count); ++j)
                            for (int k = 0; k < \(each); ++k) \(name)[(i * \(numbers.count) + j) * \(each) + k] = \(text(numbers, "j"));

                """
        default: set(name, first: 0, to: value)
        }
    }

    /// A linear layer for the pixels that the kernel covers at each place.
    private mutating func convolve(
        _ image: GraphValue, _ weight: Tensor, _ window: StudentGraph.Window, into name: String
    ) {
        let (outputs, channels, side) = (weight.shape[0], weight.shape[1], weight.shape[2])
        let (inputs, columns) = (side * side * channels, window.result[1])
        let byPixel = reorderAxes(Variable(weight), [1, 2, 0]).value.reshaped(Shape(outputs, inputs))
        let bias = add(constants: [Float](repeating: 0, count: outputs))
        code += """
                for (i = 0; i < \(window.result[0] * columns); ++i) {
                    float x[\(Self.padded(inputs))] = {0}, y[\(Self.padded(outputs))];
                    for (int k = 0; k < \(side * side); ++k) {
                        const int row = i / \(columns) + k / \(side) - \(window.padding[0]), column = i % \(columns) + k % \(side) - \(window.padding[1]);
                        if (row < 0 || row >= \(window.image[0]) || column < 0 || column >= \(window.image[1])) continue;
                        for (int j = 0; j < \(channels); ++j) x[k * \(channels) + j] = \(text(image, "(row * \(window.image[1]) + column) * \(channels) + j"));
                    }
                    \(prefix)_linear(\(weights.add(byPixel)), \(prefix)_constants + \(bias), x, \(inputs), y, \(outputs));
                    for (int j = 0; j < \(outputs); ++j) \(name)[i * \(outputs) + j] = y[j];
                }

            """
    }

    /// Layers read eight numbers at a time and write sixteen.
    private static func padded(_ count: Int) -> Int { count + (-count & 15) }

    /// The name of an array for a result: a free one, or else a new one.
    private mutating func array(for value: GraphValue) -> String {
        if stackNumbers > Self.ampleStackNumbers,
            let free = arrays.firstIndex(where: {
                $1.count == value.count && $1.isFloat64 == value.isFloat64 && lastReaders[$1.index] < value.index
            })
        {
            arrays[free].holder = value
            return arrays[free].name
        }
        let (name, size) = ("v\(value.index)", Self.padded(value.count))
        stackNumbers += value.isFloat64 ? 2 * size : size
        code += "    \(value.isFloat64 ? "double" : "float") \(name)[\(size)]\(size == value.count ? "" : " = {0}");\n"
        arrays.append((name, value))
        return name
    }

    /// A pointer to the first number of a result that has an array.
    private func start(of value: GraphValue) -> String {
        guard let (array, first) = places[value.index] else { preconditionFailure("CFile: \(value) has no array") }
        return first == 0 ? array : "\(array) + \(first)"
    }

    private mutating func set(_ array: String, first: Int, to value: GraphValue) {
        let index = value.count == 1 ? "0" : "i"
        var number = text(value, index)
        if case .arithmetic = operation(value), number.first == "(" {
            number = String(number.dropFirst().dropLast())
        }
        let loop = value.count == 1 ? "" : "for (i = 0; i < \(value.count); ++i) "
        code += "    \(loop)\(array)[\(Self.sum(index, first))] = \(number);\n"
    }

    private static func sum(_ index: String, _ offset: Int) -> String {
        index == "0" ? "\(offset)" : offset == 0 ? index : "\(index) + \(offset)"
    }

    /// A number of a result as an expression.
    private func text(_ value: GraphValue, _ index: String, _ offset: Int = 0) -> String {
        if let (array, first) = places[value.index] { return "\(array)[\(Self.sum(index, first + offset))]" }
        func operand(_ operand: GraphValue) -> String {
            operand.count == 1 ? text(operand, "0") : text(operand, index, offset)
        }
        let (type, f) = value.isFloat64 ? ("double", "") : ("float", "f")
        switch operation(value) {
        case .constant(let numbers): return value.isFloat64 ? "\(numbers[0])" : Self.literal(Float(numbers[0]))
        case .converted(let a): return "(\(type))\(operand(a))"
        case .chosen(let mask, let a, let b): return "(\(operand(mask)) != 0 ? \(operand(a)) : \(operand(b)))"
        case .function(let function, let a):
            switch function {
            case .exponential: return "exp\(f)(\(operand(a)))"
            case .logarithm: return "log\(f)(\(operand(a)))"
            case .sine: return "sinf(\(operand(a)))"
            case .cosine: return "cosf(\(operand(a)))"
            case .logistic: return "(1 / (1 + expf(-\(operand(a)))))"
            case .squareRoot: return "sqrtf(\(operand(a)))"
            // In float32, only places in tables are rounded, and they are not negative.
            case .floor: return value.isFloat64 ? "floor(\(operand(a)))" : "(float)(int)\(operand(a))"
            case .step: return "(\(type))(\(operand(a)) >= 0)"
            case .absolute: return "fabs\(f)(\(operand(a)))"
            case .isFinite: return "(\(type))(isfinite(\(operand(a))) != 0)"
            }
        case .arithmetic(let arithmetic, let a, let b):
            switch arithmetic {
            case .add: return "(\(operand(a)) + \(operand(b)))"
            case .subtract: return "(\(operand(a)) - \(operand(b)))"
            case .multiply: return "(\(operand(a)) * \(operand(b)))"
            case .divide: return "(\(operand(a)) / \(operand(b)))"
            case .minimum: return "fmin\(f)(\(operand(a)), \(operand(b)))"
            case .maximum: return "fmax\(f)(\(operand(a)), \(operand(b)))"
            }
        case .part(let whole, let first): return text(whole, index, first + offset)
        case .picked(let a, let places):
            return text(a, "\(prefix)_places[\(Self.sum(index, offset + (pickedPlaces[places] ?? 0)))]")
        case .entries(let table, let places): return text(table, "(int)\(operand(places))")
        case .input, .linear, .convolution, .joined, .product, .reduced, .repeated:
            preconditionFailure("CFile: \(value) has no array")
        }
    }

    /// The whole file.
    func bytes(name: String, about: [String], _ transform: ArrayTransform) -> [UInt8] {
        // Names and words of the data must neither end the comment nor join its lines.
        func inComment(_ text: String) -> String {
            text.onOneLine.replacing(/[*\/?\\](?=[*\/?]|$)/.matchingSemantics(.unicodeScalar)) { "\($0.0) " }
                .replacing(/\\ $/, with: "\\ .")
        }
        let lines = ([name + ": a generator that dmd2 has distilled."] + about).map(inComment)
        let tables =
            Self.table("float \(prefix)_constants", constants.map(Self.literal))
            + Self.table("double \(prefix)_doubles", constants64.map { "\($0)" })
            + Self.table("int \(prefix)_places", placeTable.map(String.init))
            + "\nconst union \(prefix)_weights \(prefix)_weights = {{"
        return Array((program(inComment(name), lines.joined(separator: "\n   "), transform) + tables).utf8)
            + weights.text
            + Array("}};\n#endif\n".utf8)
    }

    private static func literal(_ number: Float) -> String {
        number.isNaN ? "NAN" : number.isInfinite ? (number < 0 ? "-INFINITY" : "INFINITY") : "\(number)f"
    }

    private static func table(_ name: String, _ numbers: [String]) -> String {
        let lines = stride(from: 0, to: numbers.count, by: 16).map {
            numbers[$0..<min($0 + 16, numbers.count)].joined(separator: ",")
        }
        return "\nconst \(name)[\(numbers.count)] = {\n" + lines.joined(separator: ",\n") + "};\n"
    }

    /// All but the tables.
    private func program(_ name: String, _ about: String, _ transform: ArrayTransform) -> String {
        let (p, macro) = (prefix, prefix.uppercased())
        let valueCount = graph.output.count
        let kibibytes = (4 * (stackNumbers + noiseCount + 2 * valueCount) + 1023) / 1024
        let needsFloat64 = transform.needsFloat64 != (false, false)
        let (suffix, real) = needsFloat64 ? ("_double", "c_double") : ("", "c_float")
        let ranges = transform.conditionLimits.map { $0.range ?? $0.usable }
        let callNoise = noiseCount / max(1, callCount)
        func generator(_ suffix: String, _ type: String) -> String {
            """
            int \(p)_generate\(suffix)(const \(type) *conditions, uint64_t seed, uint64_t number, \(type) *values)
            {
                float noise[\(noiseCount)];
                int call;
                for (call = 0; call < \(callCount); ++call)
                    \(p)_fill(noise + call * \(callNoise), \(callNoise), seed, (uint64_t)call, number);
                return \(p)_generate_from_noise\(suffix)(conditions, noise, values);
            }
            """
        }
        return #"""
            /* \#(about)

               Compile this file with any C99 or C++ compiler, and link the math library:

                   cc -O2 -c \#(name)

               It needs no other file and allocates no memory. Any number of threads may call it. A call takes
               \#(kibibytes) KiB of stack.

               In C and C++, these lines declare the functions below:

                   #define \#(macro)_HEADER
                   #include "\#(name)"

               In Fortran, this interface does:

                   interface
                     integer(c_int) function \#(p)_generate\#(suffix)(conditions, seed, number, values) bind(c)
                       use, intrinsic :: iso_c_binding
                       real(\#(real)), intent(in) :: conditions(\#(conditionCount))
                       integer(c_int64_t), value :: seed, number
                       real(\#(real)), intent(out) :: values(\#(valueCount))
                     end function
                   end interface
            */
            #ifndef \#(macro)_C
            #define \#(macro)_C

            #include <stdint.h>

            #ifdef __cplusplus
            extern "C" {
            #endif

            /* The lengths of the arrays, and whether float is too narrow for the numbers of the data. */
            enum {
                \#(p)_condition_count = \#(conditionCount),
                \#(p)_value_count = \#(valueCount),
                \#(p)_noise_count = \#(noiseCount),
                \#(p)_needs_double = \#(needsFloat64 ? 1 : 0)
            };

            /* Makes an example. Conditions and values have the units of the data. Each `number` of a `seed` gives another
               example, always the same. All these functions return:
                 0  the example is made
                 1  no example: a condition is not finite, is no class, or has a sign that the data do not have
                 2  the example is made, but a condition lies outside the range of the data
                 3  no example: float cannot hold these numbers; call the function that ends in _double */
            int \#(p)_generate(const float *conditions, uint64_t seed, uint64_t number, float *values);

            /* Makes an example from `noise`, which you fill with numbers of the standard normal distribution. */
            int \#(p)_generate_from_noise(const float *conditions, const float *noise, float *values);

            /* The same in double precision. */
            int \#(p)_generate_double(const double *conditions, uint64_t seed, uint64_t number, double *values);
            int \#(p)_generate_from_noise_double(const double *conditions, const float *noise, double *values);

            /* The least and the greatest number of each condition in the data. */
            extern const double \#(p)_condition_ranges[\#(max(1, ranges.count))][2];

            #ifdef __cplusplus
            }
            #endif
            #endif

            #ifndef \#(macro)_HEADER
            #include <math.h>
            #include <stddef.h>

            extern const float \#(p)_constants[\#(constants.count)];
            extern const double \#(p)_doubles[\#(constants64.count)];
            extern const int \#(p)_places[\#(placeTable.count)];

            /* The weights are float32 numbers, written as the characters of wide strings. Compilers read these twenty times as
               fast as a list of numbers. 128 weights lead from eight inputs to sixteen outputs. The last 128 places of each
               string are empty, because a zero ends it. */
            extern const union \#(p)_weights {
                wchar_t text[\#(weights.pageCount)][4096];
                float numbers[\#(weights.pageCount) * 4096];
            } \#(p)_weights;

            /* A linear layer: outputs = bias + weights inputs. Its weights begin with number `block` of the blocks of 128. */
            #ifdef __GNUC__
            __attribute__((noinline)) /* A copy for each layer takes long to compile. */
            #endif
            static void \#(p)_linear(int block, const float *bias, const float *inputs, int input_count, float *outputs,
                                      int output_count)
            {
                int first, i, j;
                for (first = 0; first < output_count; first += 16) {
                    float sum[16];
                    for (j = 0; j < 16; ++j) sum[j] = bias[first + j];
                    for (i = 0; i < input_count; i += 8, ++block) {
                        const float *x = inputs + i, *w = \#(p)_weights.numbers + 128 * (size_t)(block + block / 31);
                        const float x0 = x[0], x1 = x[1], x2 = x[2], x3 = x[3], x4 = x[4], x5 = x[5], x6 = x[6], x7 = x[7];
                        for (j = 0; j < 16; ++j)
                            sum[j] += ((x0 * w[j] + x1 * w[j + 16]) + (x2 * w[j + 32] + x3 * w[j + 48]))
                                + ((x4 * w[j + 64] + x5 * w[j + 80]) + (x6 * w[j + 96] + x7 * w[j + 112]));
                    }
                    for (j = 0; j < 16; ++j) outputs[first + j] = sum[j];
                }
            }

            const double \#(p)_condition_ranges[\#(max(1, ranges.count))][2] = {
                \#((ranges.isEmpty ? [0...0] : ranges).map { "{\($0.lowerBound), \($0.upperBound)}" }.joined(separator: ",\n    "))
            };

            int \#(p)_generate_from_noise_double(const double *conditions, const float *noise, double *values)
            {
                int i;
                (void)conditions, (void)&i;
            \#(code)}

            int \#(p)_generate_from_noise(const float *conditions, const float *noise, float *values)
            {
                double wide_conditions[\#(max(1, conditionCount))] = {0}, wide_values[\#(valueCount)];
                int i, status;
                if (\#(p)_needs_double) return 3;
                for (i = 0; i < \#(p)_condition_count; ++i) wide_conditions[i] = conditions[i];
                status = \#(p)_generate_from_noise_double(wide_conditions, noise, wide_values);
                if (status != 1) for (i = 0; i < \#(valueCount); ++i) values[i] = (float)wide_values[i];
                return status;
            }

            /* Numbers of the standard normal distribution: Philox 4x32 with 10 rounds (Salmon et al. 2011), then Box and Muller
               1958. */
            static void \#(p)_fill(float *noise, int count, uint64_t seed, uint64_t draw, uint64_t number)
            {
                int first, part, round, k;
                uint64_t key = seed + (\#(RandomPurpose.evaluationNoise.rawValue) + (draw << 32)) * 0x9E3779B97F4A7C15u;
                key = (key ^ key >> 30) * 0xBF58476D1CE4E5B9u;
                key = (key ^ key >> 27) * 0x94D049BB133111EBu;
                key ^= key >> 31;
                for (first = 0; first < count; first += 32) {
                    for (part = 0; part < 8; ++part) {
                        uint32_t x[4] = {(uint32_t)(first / 4 + part), (uint32_t)number, 0, (uint32_t)(number >> 32)};
                        uint32_t k0 = (uint32_t)key, k1 = (uint32_t)(key >> 32);
                        for (round = 0; round < 10; ++round) {
                            const uint64_t a = (uint64_t)x[0] * 0xD2511F53u, b = (uint64_t)x[2] * 0xCD9E8D57u;
                            x[0] = (uint32_t)(b >> 32) ^ x[1] ^ k0;
                            x[1] = (uint32_t)b;
                            x[2] = (uint32_t)(a >> 32) ^ x[3] ^ k1;
                            x[3] = (uint32_t)a;
                            k0 += 0x9E3779B9u;
                            k1 += 0xBB67AE85u;
                        }
                        for (k = 0; k < 2; ++k) {
                            const double radius = sqrt(-2 * log(((x[k] >> 9) + 0.5) / 8388608));
                            const double angle = 6.283185307179586 * (x[2 + k] >> 8) / 16777216;
                            const int place = first + 2 * part + k;
                            if (place < count) noise[place] = (float)(radius * cos(angle));
                            if (place + 16 < count) noise[place + 16] = (float)(radius * sin(angle));
                        }
                    }
                }
            }

            \#(generator("", "float"))

            \#(generator("_double", "double"))

            """#
    }
}

/// The weights of linear layers, in the order and the notation of the C file.
private struct CWeights {
    private(set) var text: [UInt8] = []
    private var blockCount = 0
    private static let blocksPerPage = 31
    private static let digits = Array("0123456789abcdef".utf8)

    var pageCount: Int { max(1, (blockCount + Self.blocksPerPage - 1) / Self.blocksPerPage) }

    /// Adds a matrix `[outputs, inputs]`, and returns the number of its first block.
    mutating func add(_ weight: Tensor) -> Int {
        let (outputs, inputs) = (weight.shape[0], weight.shape[1])
        let first = blockCount
        for output in stride(from: 0, to: outputs, by: 16) {
            for input in stride(from: 0, to: inputs, by: 8) {
                if blockCount.isMultiple(of: Self.blocksPerPage), blockCount > 0 { text.append(UInt8(ascii: ",")) }
                text += Array("\nL\"".utf8)
                for column in input..<input + 8 {
                    for row in output..<output + 16 {
                        append(row < outputs && column < inputs ? weight.pointer[row * inputs + column] : 0)
                    }
                }
                text.append(UInt8(ascii: "\""))
                blockCount += 1
            }
        }
        return first
    }

    private mutating func append(_ number: Float) {
        text.append(UInt8(ascii: "\\"))
        text.append(UInt8(ascii: "x"))
        let bits = number.bitPattern
        var shift = max(0, 28 - bits.leadingZeroBitCount / 4 * 4)
        while shift >= 0 {
            text.append(Self.digits[Int(bits >> UInt32(shift) & 15)])
            shift -= 4
        }
    }
}
